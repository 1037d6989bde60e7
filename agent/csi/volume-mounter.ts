import { mkdir, rmdir, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { decode, encode } from '../../src/api/codec/codec.ts'
import { NODE_RPC } from '../../src/api/generated/csi/methods.ts'
import { capabilityOf, findPlugin } from '../../src/api/csi/volume-access.ts'
import type { VolumeAssignment } from '../../src/api/generated/cluster-volumes.ts'
import { CSI_TIMEOUT_MS, CsiRefusals, type CallCsi } from '../../src/base/csi-call.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { RpcMethod } from '../../src/base/rpc.ts'
import type { KvStore } from '../../src/base/storage.ts'
import type { EnabledPlugins } from '../engine/plugin/enabled-plugins.ts'
import type { KernelMounts } from '../kernel/kernel.ts'

/** The propagated mount that Docker prescribes for CSI plugins. */
const PUBLISHED = '/data/published'
/** Inside the propagated mount, so that a staged volume outlives a restart of its plugin. */
const STAGED = `${PUBLISHED}/staged`
const KEY_PREFIX = 'csi/'
const KEY_END = 'csi0'

/** Mounts cluster volumes on this host. Calls are idempotent; the caller makes one at a time for each volume. */
export interface Mounter {
  /** Reads the ids of the volumes that the last daemon left mounted. */
  load(): Promise<void>
  /** Ids of the volumes that are possibly mounted: a mount was attempted, and no unmount has succeeded since. */
  ids(): readonly string[]
  /** @returns the volume's path on the host, which ends with its id */
  mount(assignment: VolumeAssignment, signal: AbortSignal): Promise<string>
  unmount(id: string, signal: AbortSignal): Promise<void>
}

export interface VolumeMounterDeps {
  readonly plugins: Pick<EnabledPlugins, 'list'>
  readonly callCsi: CallCsi
  readonly mounts: Pick<KernelMounts, 'under'>
  /** Stores a record of each mounted volume, under keys that start with "csi/". */
  readonly kv: KvStore
}

interface OpenPlugin {
  readonly call: <Req, Res>(method: RpcMethod<Req, Res>, request: Req) => Promise<Res>
  readonly hostPath: (pluginPath: string) => string
  /** Empty if the plugin does not stage. */
  readonly stagingTargetPath: string
  readonly targetPath: string
}

/** Calls the node service of CSI plugins. A record on disk precedes the first call, so no mount is ever forgotten. */
export class VolumeMounter implements Mounter {
  readonly #deps: VolumeMounterDeps
  readonly #records = new Map<string, VolumeAssignment>()
  /**
   * Requests that failed with an error that CSI forbids retrying, by volume id. Forgotten when the plugin recreates its
   * socket (`socketMs` is the socket's ctime).
   */
  readonly #refusals = new Map<string, { readonly socketMs: number; readonly refusals: CsiRefusals }>()

  constructor(deps: VolumeMounterDeps) {
    this.#deps = deps
  }

  async load(): Promise<void> {
    for await (const [, value] of this.#deps.kv.range(KEY_PREFIX, KEY_END)) {
      const record = decode('VolumeAssignment', value)
      this.#records.set(record.id, record)
    }
  }

  ids(): readonly string[] {
    return [...this.#records.keys()]
  }

  /** @throws ShoalError `csi-call-failed`, `csi-plugin-unfit` */
  async mount(assignment: VolumeAssignment, signal: AbortSignal): Promise<string> {
    const { id, driver, info, access, publication, secrets } = assignment
    const { call, hostPath, stagingTargetPath, targetPath } = await this.#open(assignment, signal)
    if (!this.#records.has(id)) {
      // Without secrets: unmounting needs none.
      const value = encode('VolumeAssignment', { id, driver, info: { volumeId: info?.volumeId } })
      await this.#deps.kv.batch([{ kind: 'put', key: KEY_PREFIX + id, value }])
      this.#records.set(id, decode('VolumeAssignment', value))
    }
    const request = {
      volumeId: info?.volumeId ?? '',
      volumeContext: info?.context ?? {},
      publishContext: publication?.context ?? {},
      volumeCapability: capabilityOf(access),
      stagingTargetPath,
      secrets,
    }
    const path = hostPath(targetPath)
    await mkdir(stagingTargetPath === '' ? dirname(path) : hostPath(stagingTargetPath), { recursive: true })
    if (stagingTargetPath !== '') await call(NODE_RPC.nodeStageVolume, request)
    await call(NODE_RPC.nodePublishVolume, { ...request, targetPath, readonly: access?.sharing === 'readonly' })
    // Without a mount, the task would write its data to this host's disk.
    if (!this.#deps.mounts.under(path).includes(path))
      throw pluginUnfitError(`the plugin ${driver} reported success, but nothing is mounted at ${path}`)
    return path
  }

  /** @throws ShoalError `csi-call-failed`, `csi-plugin-unfit` */
  async unmount(id: string, signal: AbortSignal): Promise<void> {
    const record = this.#records.get(id)
    if (record === undefined) return void this.#refusals.delete(id)
    const { call, hostPath, stagingTargetPath, targetPath } = await this.#open(record, signal)
    const volumeId = record.info?.volumeId ?? ''
    const paths = [targetPath, stagingTargetPath].filter(path => path !== '').map(hostPath)
    // NOT_FOUND means that the volume was deleted while this node was away. It is ignored, because the check below
    // still fails if anything remains mounted.
    const ignoreNotFound = (error: unknown): void => {
      if (!(error instanceof ShoalError) || error.kind !== 'not-found') throw error
    }
    await call(NODE_RPC.nodeUnpublishVolume, { volumeId, targetPath }).catch(ignoreNotFound)
    if (stagingTargetPath !== '')
      await call(NODE_RPC.nodeUnstageVolume, { volumeId, stagingTargetPath }).catch(ignoreNotFound)
    const [stillMounted] = paths.flatMap(path => this.#deps.mounts.under(path))
    if (stillMounted !== undefined)
      throw pluginUnfitError(`the plugin ${record.driver} did not unmount ${stillMounted}`)
    // Never remove recursively. Errors are ignored, because the plugin may have removed the folders itself.
    await Promise.allSettled(paths.map(path => rmdir(path)))
    await this.#deps.kv.batch([{ kind: 'delete', key: KEY_PREFIX + id }])
    this.#records.delete(id)
    this.#refusals.delete(id)
  }

  async #open({ id, driver }: VolumeAssignment, signal: AbortSignal): Promise<OpenPlugin> {
    const plugin = findPlugin(this.#deps.plugins.list('csinode'), driver)
    if (plugin === undefined) throw pluginUnfitError(`the CSI plugin ${driver} is not enabled on the node`)
    const propagated = plugin.propagatedMount?.pluginPath
    if (propagated === undefined || !`${PUBLISHED}/`.startsWith(`${propagated}/`))
      throw pluginUnfitError(`the plugin ${driver} needs "propagatedMount": "${PUBLISHED}" in its config.json`)
    const socketMs = await stat(plugin.socketPath).then(
      ({ ctimeMs }) => ctimeMs,
      () => 0,
    )
    const known = this.#refusals.get(id)
    const refusals = known?.socketMs === socketMs ? known.refusals : new CsiRefusals()
    this.#refusals.set(id, { socketMs, refusals })
    const call: OpenPlugin['call'] = (method, request) =>
      refusals.unlessRefused(method, request, () =>
        this.#deps.callCsi(plugin.socketPath, method, request, { signal, timeoutMs: CSI_TIMEOUT_MS }),
      )
    const { capabilities } = await call(NODE_RPC.nodeGetCapabilities, {})
    return {
      call,
      hostPath: path => plugin.hostPath(path),
      stagingTargetPath: capabilities.some(({ rpc }) => rpc?.type === 'stage-unstage-volume') ? `${STAGED}/${id}` : '',
      targetPath: `${PUBLISHED}/${id}`,
    }
  }
}

function pluginUnfitError(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'csi-plugin-unfit', message)
}
