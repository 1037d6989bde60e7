import { readHttpRoutes } from '../../../../api/swarm/http/read-http-routes.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { HTTP_KEY, httpLabels } from '../../../../compose/http-labels.ts'
import type { ServiceModel } from '../../../../compose/model-service.ts'
import type { StackModel } from '../../../../compose/model.ts'
import type { PreviewHost } from './preview-hosts.ts'
import { withPreviewImages } from './preview-images.ts'
import { PreviewLabels } from './preview-labels.ts'
import { previewConfigs, previewNetworks, previewSecrets, previewVolumes } from './preview-objects.ts'
import { PreviewRoutes } from './preview-routes.ts'
import { mapValues, PreviewScope, type PreviewPlan } from './preview-scope.ts'
import { previewService } from './preview-service.ts'

/** The managers' limit for the name of a service. */
const NAME_MAX = 63

export interface PreviewModel {
  readonly stack: string
  /** Its warnings also say what differs from production. */
  readonly model: StackModel
  /** By service, in the order of the file. */
  readonly hosts: ReadonlyMap<string, readonly PreviewHost[]>
  /** Services whose first route has no HTTPS. */
  readonly plainServices: readonly string[]
}

/**
 * Turns a stack into a preview of it, which shares with it only what the file for previews names.
 * @throws ShoalError `bad-stack-file` with all that would reach production
 */
export function previewModel(model: StackModel, plan: PreviewPlan): PreviewModel {
  const scope = new PreviewScope(model, plan)
  const routes = new PreviewRoutes(scope)
  const labels = new PreviewLabels(scope, routes)
  const services = mapValues(model.services, (service, name) => previewService(scope, name, labels.of(name, service)))
  const next = {
    ...model,
    name: scope.stack,
    services: withPreviewImages(scope, services),
    networks: previewNetworks(scope),
    volumes: previewVolumes(scope),
    secrets: previewSecrets(scope),
    configs: previewConfigs(scope),
  }
  checkNames(scope, next)
  scope.throwAny()
  tellMentions(scope, routes)
  return {
    stack: scope.stack,
    model: { ...next, warnings: [...model.warnings, ...scope.notes] },
    hosts: routes.served,
    plainServices: Object.entries(services).flatMap(([name, service]) => (isPlain(service) ? name : [])),
  }
}

function isPlain(service: ServiceModel): boolean {
  const own = Object.fromEntries(httpLabels(service[HTTP_KEY]).map(({ name, value }) => [name, value]))
  const read = orReason(() => readHttpRoutes({ ...service.labels, ...service.deploy?.labels, ...own }, { ports: [80] }))
  return typeof read !== 'string' && read.routes[0]?.tls === 'off'
}

function checkNames(scope: PreviewScope, model: StackModel): void {
  for (const kind of ['services', 'networks', 'secrets', 'configs'] as const)
    for (const key of Object.keys(model[kind])) {
      const name = `${scope.stack}_${key}`
      if (name.length > NAME_MAX)
        scope.refuse(
          [kind, key],
          `its name ${name} has more than ${NAME_MAX} characters; give the preview a shorter one`,
        )
    }
}

/** A variable may be meant to lead to production, so it is not rewritten. */
function tellMentions(scope: PreviewScope, routes: PreviewRoutes): void {
  for (const [name, { environment, build }] of Object.entries(scope.model.services))
    for (const [variable, value] of Object.entries({ ...build?.args, ...environment }))
      if (routes.mentionedIn((value ?? '').replace(/[\w.+-]+@[\w.-]+$/, '')).length > 0)
        scope.tell("production's host name, where ${SHOAL_PREVIEW_URL} may be meant", `${variable} of ${name}`)
}
