/**
 * Turns each `pre_start` step into a separate service that must complete before its own service starts. "Job" here
 * means such a service, not Swarm's job mode.
 */
import { stackImageName } from '../../api/swarm/stack-image-names.ts'
import { faultAt } from '../convert/scope.ts'
import type { InitContainerModel } from '../model-parts.ts'
import type { ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'

const JOB_NAME = /^(.+)-pre-start-\d+$/

export function isPreStartJob(name: string): boolean {
  return JOB_NAME.test(name)
}

/** The service whose step this is; undefined for other names. */
export function serviceOfPreStartJob(name: string): string | undefined {
  return JOB_NAME.exec(name)?.[1]
}

/** @throws ShoalError `bad-stack-file` */
export function withPreStartJobs(model: StackModel, stack: string): StackModel {
  if (Object.values(model.services).every(service => service.pre_start === undefined)) return model
  const services = new Map<string, ServiceModel>()
  const decrypted = [...(model.decrypted ?? [])]
  for (const [name, { pre_start: steps = [], ...service }] of Object.entries(model.services)) {
    let awaited = service.depends_on
    for (const [at, step] of steps.entries()) {
      const [job, place] = [`${name}-pre-start-${at + 1}`, ['services', name, 'pre_start', at]]
      if (step.per_replica === true)
        throw faultAt({ model }, place, "per_replica is not supported: run that step in the image's entrypoint")
      if (Object.hasOwn(model.services, job))
        throw faultAt({ model }, place, `its job needs the name of the service ${job}`)
      const image = step.image ?? service.image ?? stackImageName(stack, name)
      const keys = Object.entries({ ...jobOf(service, step), image, depends_on: awaited })
      services.set(job, Object.fromEntries(keys.filter(([, value]) => value !== undefined)))
      decrypted.push(...(model.decrypted ?? []).flatMap(path => decryptedInJob(path, name, job)))
      awaited = { ...service.depends_on, [job]: { condition: 'service_completed_successfully' } }
    }
    services.set(name, { ...service, ...(awaited && { depends_on: awaited }) })
  }
  return {
    ...model,
    services: Object.fromEntries(services),
    ...(model.decrypted && { decrypted }),
    placeOf: path => model.placeOf(path.map((key, at) => (at === 1 ? String(key).replace(JOB_NAME, '$1') : key))),
  }
}

/** A step gets the service's variables, files and networks, but not its aliases or addresses. */
function jobOf(service: ServiceModel, step: InitContainerModel): ServiceModel {
  const { configs, secrets, networks, network_mode, extra_hosts, platform, pull_policy } = service
  const constraints = service.deploy?.placement?.constraints
  return {
    ...{ configs, secrets, network_mode, extra_hosts, platform, pull_policy },
    command: step.command,
    privileged: step.privileged,
    user: step.user ?? (step.image === undefined ? service.user : undefined),
    working_dir: step.working_dir ?? service.working_dir,
    environment: { ...service.environment, ...step.environment },
    volumes: service.volumes?.filter(({ source }) => source),
    networks: networks && Object.fromEntries(Object.keys(networks).map(name => [name, {}])),
    deploy: constraints && { placement: { constraints } },
  }
}

/** Values from encrypted files stay hidden in the job that inherits them. */
function decryptedInJob(path: readonly string[], service: string, job: string): readonly (readonly string[])[] {
  if (path[0] !== 'services' || path[1] !== service) return []
  if (path[2] !== 'pre_start') return [path.with(1, job)]
  return ['command', 'environment', 'user', 'working_dir'].map(key => ['services', job, key])
}
