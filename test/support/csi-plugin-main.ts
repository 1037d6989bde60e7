/**
 * A CSI plugin for tests. Volumes are folders in /storage, which all hosts share; nodes bind-mount them. It refuses
 * what storage with one attachment refuses, and calls out of the specification's order. All calls go to
 * /storage/calls.log. While /storage/fail/METHOD exists, that method fails with the file's text.
 */
import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { hostname } from 'node:os'
import { dirname } from 'node:path'
import type { CsiVolumeCapability } from '../../src/api/generated/csi/csi.ts'
import { CONTROLLER_RPC, IDENTITY_RPC, NODE_RPC } from '../../src/api/generated/csi/methods.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { unaryHandler, type RpcMethod } from '../../src/base/rpc.ts'
import { PinoLogger } from '../../src/platform/log/pino-logger.ts'
import { GrpcServer } from '../../src/platform/rpc/grpc-server.ts'

const { ZONE = '', CSI_ENDPOINT = '', IS_MINIMAL = '' } = process.env
/** A minimal plugin has no ControllerPublishVolume, no staging and no topology. */
const isFull = IS_MINIMAL === ''
const NODE_ID = `csi-${hostname()}`
const server = new GrpcServer({
  credentials: { current: () => ({ rootCertsPem: '' }) },
  logger: PinoLogger.create('warn'),
})

const folderOf = (volumeId: string, part = ''): string => `/storage/volumes/${volumeId}/${part}`
const log = (line: string): void => appendFileSync('/storage/calls.log', `${hostname()} ${line}\n`)
const isMounted = (path: string): boolean => readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${path} `)

function serve<Req extends object, Res>(method: RpcMethod<Req, Res>, answer: (request: Req) => NoInfer<Res>): void {
  const name = method.path.slice(method.path.indexOf('/') + 1)
  const handle = async (request: Req): Promise<Res> => {
    const fault = `/storage/fail/${name}`
    if (existsSync(fault)) throw new ShoalError('resource-exhausted', 'plugin-failed', readFileSync(fault, 'utf8'))
    const {
      volumeId = '',
      name: newName = '',
      nodeId = '',
      secrets,
    } = request as Partial<Record<'volumeId' | 'name' | 'nodeId', string>> & { secrets?: object }
    const tokenFile = folderOf(volumeId, 'secrets')
    if (volumeId !== '' && secrets !== undefined && existsSync(tokenFile))
      expect(readFileSync(tokenFile, 'utf8') === JSON.stringify(secrets), `${name} has other secrets than CreateVolume`)
    const response = answer(request)
    if (volumeId + newName !== '') log(`${name} ${volumeId + newName} ${nodeId}`.trim())
    return response
  }
  server.handle(method, unaryHandler(handle))
}

function expect(isSo: boolean, otherwise: string): void {
  if (isSo) return
  log(`REFUSED ${otherwise}`)
  throw new ShoalError('failed-precondition', 'plugin-failed', otherwise)
}

function bind(source: string, target: string, isReadOnly = false): void {
  if (!isMounted(target)) execFileSync('/usr/bin/mount', ['-n', '-o', isReadOnly ? 'bind,ro' : 'bind', source, target])
}

function unbind(target: string): void {
  if (isMounted(target)) execFileSync('/usr/bin/umount', ['-n', target])
}

function isSingle(capability: CsiVolumeCapability | undefined): boolean {
  expect(capability?.mount !== undefined, 'no mount access')
  return capability?.accessMode?.mode.startsWith('single-node') === true
}

serve(IDENTITY_RPC.getPluginCapabilities, () => ({
  capabilities: (isFull ? (['controller', 'topology'] as const) : (['controller'] as const)).map(type => ({
    service: { type },
  })),
}))
serve(CONTROLLER_RPC.controllerGetCapabilities, () => {
  const types = ['create-delete-volume', 'publish-unpublish-volume'] as const
  return { capabilities: types.slice(0, isFull ? 2 : 1).map(type => ({ rpc: { type } })) }
})
serve(CONTROLLER_RPC.createVolume, ({ name, capacityRange, accessibilityRequirements: where, parameters, secrets }) => {
  const volumeId = `vol-${name}`
  for (const part of ['data', 'attached']) mkdirSync(folderOf(volumeId, part), { recursive: true })
  writeFileSync(folderOf(volumeId, 'secrets'), JSON.stringify(secrets))
  const accessibleTopology = [...(where?.preferred ?? []), ...(where?.requisite ?? [])].slice(0, 1)
  return {
    volume: {
      volumeId,
      capacityBytes: capacityRange?.requiredBytes ?? 0,
      volumeContext: parameters,
      accessibleTopology,
    },
  }
})
serve(CONTROLLER_RPC.deleteVolume, ({ volumeId }) => {
  if (!existsSync(folderOf(volumeId))) return {}
  expect(readdirSync(folderOf(volumeId, 'attached')).length === 0, `${volumeId} is deleted while it is attached`)
  rmSync(folderOf(volumeId), { recursive: true })
  return {}
})
serve(CONTROLLER_RPC.controllerPublishVolume, ({ volumeId, nodeId, volumeCapability }) => {
  expect(isFull, 'ControllerPublishVolume without its capability')
  const others = readdirSync(folderOf(volumeId, 'attached')).filter(other => other !== nodeId)
  expect(!isSingle(volumeCapability) || others.length === 0, `${volumeId} is attached to ${others.join()}`)
  writeFileSync(folderOf(volumeId, `attached/${nodeId}`), '')
  return { publishContext: { attachedTo: nodeId } }
})
serve(CONTROLLER_RPC.controllerUnpublishVolume, ({ volumeId, nodeId }) => {
  expect(isFull, 'ControllerUnpublishVolume without its capability')
  rmSync(folderOf(volumeId, `attached/${nodeId}`), { force: true })
  return {}
})

serve(NODE_RPC.nodeGetCapabilities, () => ({
  capabilities: isFull ? [{ rpc: { type: 'stage-unstage-volume' as const } }] : [],
}))
serve(NODE_RPC.nodeGetInfo, () => ({
  nodeId: NODE_ID,
  maxVolumesPerNode: 0,
  ...(isFull && { accessibleTopology: { segments: { zone: ZONE } } }),
}))
serve(NODE_RPC.nodeStageVolume, ({ volumeId, stagingTargetPath, publishContext }) => {
  const isAttached = publishContext['attachedTo'] === NODE_ID && existsSync(folderOf(volumeId, `attached/${NODE_ID}`))
  expect(isAttached, `${volumeId} is staged on ${NODE_ID} without being attached`)
  expect(existsSync(stagingTargetPath), 'the staging folder is missing')
  bind(folderOf(volumeId, 'data'), stagingTargetPath)
  return {}
})
serve(NODE_RPC.nodePublishVolume, ({ volumeId, stagingTargetPath, targetPath, readonly }) => {
  expect(isFull ? isMounted(stagingTargetPath) : stagingTargetPath === '', `${volumeId} has a wrong staging path`)
  expect(existsSync(dirname(targetPath)), 'the parent of the target is missing')
  mkdirSync(targetPath, { recursive: true })
  bind(isFull ? stagingTargetPath : folderOf(volumeId, 'data'), targetPath, readonly)
  return {}
})
serve(NODE_RPC.nodeUnpublishVolume, ({ targetPath }) => {
  unbind(targetPath)
  if (existsSync(targetPath)) rmdirSync(targetPath)
  return {}
})
serve(NODE_RPC.nodeUnstageVolume, ({ stagingTargetPath }) => {
  unbind(stagingTargetPath)
  return {}
})

await server.listen(`unix:${CSI_ENDPOINT}`)
