# Made once; afterwards its data belongs to the users.
apiVersion: v1
kind: ConfigMap
metadata:
  name: nri-control-switches
  namespace: {{ namespace }}
data:
  config.json: |
    {
      "features": {
        "enableHugePageDownApi": true
      }
    }
