-- The health of a pool or of the SriovOperatorConfig. Both kinds have the same script.
--
-- Their conditions also show the faults that a policy causes. Any health but Healthy stops the
-- later sync waves, and so the commit that repairs the policy. Only the message names a problem.
local conditions = {}
for _, condition in ipairs(obj.status and obj.status.conditions or {}) do
  conditions[condition.type] = condition
end

local ready = conditions.Ready
local offload = obj.spec and obj.spec.ovsHardwareOffloadConfig
local message = "the operator has not reported the status yet"
if ready ~= nil then
  message = ready.message or ""
  if (ready.observedGeneration or 0) < (obj.metadata.generation or 0) then
    message = "the operator has not read the change yet"
  elseif ready.status ~= "True" then
    message = "not ready: " .. message
  end
elseif offload ~= nil and (offload.name or "") ~= "" then
  message = "see MachineConfigPool " .. offload.name
end
return { status = "Healthy", message = message }
