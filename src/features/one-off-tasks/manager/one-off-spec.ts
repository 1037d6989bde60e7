import { make } from '../../../api/codec/codec.ts'
import { networksOf } from '../../../api/swarm/defaults.ts'
import type { Service } from '../../../api/generated/objects.ts'
import type { CreateOneOffRequest } from '../../../api/generated/one-offs.ts'
import { isAboutServices, readConstraint } from '../../../api/swarm/parse-constraint.ts'
import type { ContainerSpec, NetworkAttachmentConfig, TaskSpec } from '../../../api/generated/specs.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'

/** Labels by which a proxy that watches containers would send requests to it. */
const ROUTING_LABEL = /^(traefik|caddy)\b/i

/**
 * The service's template with the request's command, and without what makes a task a replica: names, fixed addresses,
 * the health check, hooks, restarts, and claims to a place.
 * @param nodeId the only node that may run it; empty: any that suits the service
 */
export function oneOffSpec(view: StoreView, service: Service, request: CreateOneOffRequest, nodeId: string): TaskSpec {
  const spec = service.spec?.task ?? make('TaskSpec', {})
  const { resources, placement = make('Placement', {}) } = spec
  const constraints = placement.constraints.filter(text => {
    const constraint = readConstraint(text)
    return constraint === undefined || !isAboutServices(constraint)
  })
  return {
    ...spec,
    container: containerOf(spec.container ?? make('ContainerSpec', {}), request),
    networks: attachmentsOf(view, service),
    restart: make('RestartPolicy', { condition: 'none' }),
    placement: {
      ...placement,
      constraints: nodeId === '' ? constraints : [...constraints, `node.id==${nodeId}`],
      preferences: [],
      replicasMax: 0,
    },
    // The node of its data may have no room for another replica. Devices are still reserved, or it would get none.
    ...(resources?.reservations !== undefined && {
      resources: { ...resources, reservations: { ...resources.reservations, nanoCpus: 0, memoryBytes: 0 } },
    }),
  }
}

function containerOf(spec: ContainerSpec, request: CreateOneOffRequest): ContainerSpec {
  const replaced = new Set(request.env.map(nameOf))
  return {
    ...spec,
    command: request.entrypoint.length > 0 ? request.entrypoint : spec.command,
    args: request.args,
    env: [...spec.env.filter(entry => !replaced.has(nameOf(entry))), ...request.env.map(literal)],
    user: request.user || spec.user,
    dir: request.dir || spec.dir,
    tty: request.tty,
    openStdin: request.openStdin,
    ...(request.init && { init: true }),
    // With `hostname: db`, a client of db would connect to itself.
    hostname: '',
    healthcheck: make('HealthConfig', { test: ['NONE'] }),
    labels: Object.fromEntries(Object.entries(spec.labels).filter(([name]) => !ROUTING_LABEL.test(name))),
    mounts: spec.mounts.map(mount =>
      request.readOnlyVolumes && mount.type !== 'tmpfs' && mount.source !== '' ? { ...mount, readOnly: true } : mount,
    ),
    ...(spec.host !== undefined && { host: { ...spec.host, aliases: [], hostIps: {}, postStart: [], preStop: [] } }),
  }
}

function attachmentsOf(view: StoreView, { spec }: Service): readonly NetworkAttachmentConfig[] {
  return networksOf(spec)
    .filter(({ target }) => view.get('network', target)?.spec?.ingress !== true)
    .map(network => ({ ...network, aliases: [], addresses: [] }))
}

function nameOf(entry: string): string {
  return entry.split('=', 1)[0] ?? ''
}

/** Nodes expand the values of a spec's variables as templates; those of a request are text. */
function literal(entry: string): string {
  const at = nameOf(entry).length
  return entry.slice(0, at) + entry.slice(at).replace(/\{{2,}/g, braces => `{{"${braces}"}}`)
}
