import type { CsiControllerRpc } from '../../src/api/generated/csi/csi.ts'
import { CONTROLLER_RPC, IDENTITY_RPC } from '../../src/api/generated/csi/methods.ts'
import { capabilityOf } from '../../src/api/csi/volume-access.ts'
import type { ClusterVolumeInfo } from '../../src/api/generated/cluster-volumes.ts'
import type { ClusterVolume } from '../../src/api/generated/objects.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { RpcMethod } from '../../src/base/rpc.ts'
import { volumeNameOf } from '../store/cluster-volume-users.ts'
import type { ControllerStep, StepResult } from './controller-steps.ts'

/** The controller plugin of a volume, with that volume's secrets. */
export interface ControllerPlugin {
  readonly call: <Req, Res>(method: RpcMethod<Req, Res>, request: Req) => Promise<Res>
  readonly secrets: Readonly<Record<string, string>>
}

/**
 * Makes the CSI calls for a step, skipping those that the plugin's capabilities make unnecessary.
 * @throws ShoalError `csi-call-failed`, `csi-plugin-unfit`
 */
export async function callController(
  plugin: ControllerPlugin,
  volume: ClusterVolume,
  step: ControllerStep,
): Promise<StepResult> {
  const { call, secrets } = plugin
  const { capabilities } = await call(CONTROLLER_RPC.controllerGetCapabilities, {})
  const has = (type: CsiControllerRpc): boolean => capabilities.some(({ rpc }) => rpc?.type === type)
  const volumeId = volume.info?.volumeId ?? ''
  if (!('publication' in step)) {
    if (!has('create-delete-volume')) throw unfit('the plugin cannot create or delete volumes (CREATE_DELETE_VOLUME)')
    if (step.kind === 'create') return { info: await createVolume(plugin, volume) }
    await call(CONTROLLER_RPC.deleteVolume, { volumeId, secrets })
    return {}
  }
  if (!has('publish-unpublish-volume')) return {}
  const request = { volumeId, nodeId: step.publication.csiNodeId, secrets }
  if (step.kind === 'unpublish') {
    await call(CONTROLLER_RPC.controllerUnpublishVolume, request)
    return {}
  }
  const { publishContext } = await call(CONTROLLER_RPC.controllerPublishVolume, {
    ...request,
    volumeCapability: capabilityOf(volume.spec?.access),
    readonly: volume.spec?.access?.sharing === 'readonly' && has('publish-readonly'),
    volumeContext: volume.info?.context ?? {},
  })
  return { context: publishContext }
}

async function createVolume({ call, secrets }: ControllerPlugin, volume: ClusterVolume): Promise<ClusterVolumeInfo> {
  const { requisite = [], preferred = [], requiredBytes = 0, limitBytes = 0, driver, access } = volume.spec ?? {}
  const hasTopology = requisite.length + preferred.length > 0
  if (hasTopology) {
    const { capabilities } = await call(IDENTITY_RPC.getPluginCapabilities, {})
    if (!capabilities.some(({ service }) => service?.type === 'topology'))
      throw unfit('the plugin knows no topologies (VOLUME_ACCESSIBILITY_CONSTRAINTS): create the volume without them')
  }
  const { volume: made } = await call(CONTROLLER_RPC.createVolume, {
    name: volumeNameOf(volume),
    volumeCapabilities: [capabilityOf(access)],
    parameters: driver?.options ?? {},
    secrets,
    // CSI forbids an empty `capacityRange` or `accessibilityRequirements`.
    ...(requiredBytes + limitBytes > 0 && { capacityRange: { requiredBytes, limitBytes } }),
    ...(hasTopology && { accessibilityRequirements: { requisite, preferred } }),
  })
  if (made === undefined || made.volumeId === '') throw unfit('the plugin answered CreateVolume without a volume id')
  const { volumeId, capacityBytes, volumeContext: context, accessibleTopology: topology } = made
  return { volumeId, capacityBytes, context, topology }
}

function unfit(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'csi-plugin-unfit', message)
}
