-- The health of a policy, a node state or a network. These kinds have the same script.
local conditions = {}
for _, condition in ipairs(obj.status and obj.status.conditions or {}) do
  conditions[condition.type] = condition
end

local ready = conditions.Ready
if ready == nil then
  return { status = "Progressing", message = "the operator has not reported the status yet" }
end
if (ready.observedGeneration or 0) < (obj.metadata.generation or 0) then
  return { status = "Progressing", message = "the operator has not read the change yet" }
end
if ready.status == "True" then
  return { status = "Healthy", message = ready.message }
end

-- Any other health would stop the later sync waves, whose workloads can make an autoscaler add the nodes.
if ready.reason == "WaitingForNodes" then
  return { status = "Healthy", message = ready.message }
end

local degraded = conditions.Degraded
if degraded ~= nil and degraded.status == "True" then
  return { status = "Degraded", message = degraded.message }
end

local health = {
  NetworkAttachmentDefinitionInvalid = "Degraded",
  NoMatchingNodes = "Suspended",
  -- `make generate` writes the waits.
  Paused = "Suspended",
  WaitingForCanary = "Progressing",
  CanaryFailed = "Degraded",
  OutsideMaintenanceWindow = "Suspended",
  LabelMissing = "Progressing",
  ObjectMissing = "Progressing",
  NoPolicy = "Suspended",
  ResourceInUse = "Suspended",
  DevicePluginConfigFull = "Degraded",
}
local progressing = conditions.Progressing or ready
return {
  status = health[ready.reason] or health[progressing.reason] or "Progressing",
  message = ready.message,
}
