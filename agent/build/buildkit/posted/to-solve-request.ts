import type { ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { PostedBuild } from '../../../../src/api/engine/build-request.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { outputType } from '../../export/output.ts'
import { badOption, switchOf } from '../control/option-table.ts'
import { LIMITS, type FrontendOptions } from '../frontend/frontend-request.ts'
import { UPLOAD_HOST } from '../frontend/open-folder.ts'

/** The `remote` of a build whose archive comes in a second request, as from Docker 20.10's `docker build -`. */
export const UPLOAD_REQUEST = 'upload-request'
/** The `remote` of a build whose folder is served by the client's session. */
const CLIENT_SESSION = 'client-session'

/** @param id of both the build and its session. @throws `bad-parameter` (invalid-argument) */
export function toSolveRequest(request: PostedBuild, id: string): ControlSolveRequest {
  const { tags, buildArgs, hostConfig } = request
  const outputs = request.outputs.length > 0 ? request.outputs : [{}]
  const names = tags.length === 0 ? {} : { name: tags.join(',') }
  return make('ControlSolveRequest', {
    ref: id,
    session: id,
    frontend: 'dockerfile.v0',
    frontendAttrs: frontendOptions(request),
    exporters: outputs
      .filter(({ Type }) => Type !== 'cacheonly')
      .map(({ Type: type = 'moby', Attrs }) => ({ type, attrs: { ...Attrs, ...(isImageOutput(type) ? names : {}) } })),
    cache: { exports: switchOf(buildArgs['BUILDKIT_INLINE_CACHE']) ? [{ type: 'inline' }] : [] },
    entitlements: hostConfig.NetworkMode === 'host' ? ['network.host'] : [],
  })
}

export function isImageOutput(type: string): boolean {
  return outputType(type) === 'image'
}

export function hasArchive({ remote }: PostedBuild): boolean {
  return remote === undefined || remote === UPLOAD_REQUEST
}

function frontendOptions(request: PostedBuild): FrontendOptions {
  const { dockerfile, remote, platform, hostConfig: host } = request
  const network = host.NetworkMode ?? 'default'
  if (!['default', 'host', 'none'].includes(network))
    throw new ShoalError('invalid-argument', 'bad-parameter', `network mode "${network}" not supported by buildkit`)
  if (platform.includes(',')) throw badOption('platform', platform, 'one platform')
  const options = {
    context: hasArchive(request) ? `http://${UPLOAD_HOST}/context` : remote !== CLIENT_SESSION && remote,
    filename: dockerfile !== '.' && dockerfile,
    target: request.target,
    platform,
    'cache-from': request.cacheFrom.join(','),
    'image-resolve-mode': request.pull && 'pull',
    'force-network-mode': network !== 'default' && network,
    'add-hosts': host.ExtraHosts?.map(text => text.replace(':', '=')).join(','),
    'shm-size': host.ShmSize,
    ulimit: host.Ulimits?.map(({ Name, Soft = 0, Hard = 0 }) => `${Name}=${Soft}:${Hard}`).join(','),
    'cgroup-parent': host.CgroupParent,
    cpusetcpus: host.CpusetCpus,
    cpusetmems: host.CpusetMems,
    ...Object.fromEntries(Object.entries(LIMITS).map(([name, field]) => [name, host[field]])),
  }
  return {
    ...Object.fromEntries(Object.entries(options).flatMap(([name, value]) => (value ? [[name, String(value)]] : []))),
    ...(request.noCache ? { 'no-cache': '' } : {}),
    ...prefixed('build-arg:', request.buildArgs),
    ...prefixed('label:', request.labels),
  }
}

function prefixed(prefix: string, values: PostedBuild['buildArgs']): FrontendOptions {
  return Object.fromEntries(
    Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : [[prefix + name, value]])),
  )
}
