import { readHttpRoutes } from '../../../../api/swarm/http/read-http-routes.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { withPreviewMark } from '../../../../api/swarm/labels/preview.ts'
import { familiarImage } from '../../../../compose/convert/convert-service.ts'
import { HTTP_KEY, httpLabels } from '../../../../compose/http-labels.ts'
import type { Named } from '../../../../compose/model-parts.ts'
import type { ServiceModel } from '../../../../compose/model-service.ts'
import type { StackModel } from '../../../../compose/model.ts'
import { mapValues, omit, PreviewRewriteContext, type PreviewRewriteOptions } from './context.ts'
import type { PreviewHost } from './hosts.ts'
import { PreviewLabelRewriter } from './labels.ts'
import { previewConfigs, previewNetworks, previewSecrets, previewVolumes } from './objects.ts'
import { PreviewRouteRewriter } from './routes.ts'
import { previewService } from './service.ts'

/** The managers' limit for the name of a service. */
const SERVICE_NAME_LENGTH_MAX = 63

export interface PreviewModel {
  readonly stack: string
  /** The rewritten stack. Its warnings also say what differs from production. */
  readonly model: StackModel
  /** The preview's host names by service, in the order of the file. */
  readonly hosts: ReadonlyMap<string, readonly PreviewHost[]>
  /** Services whose first route has no HTTPS. */
  readonly httpOnlyServices: readonly string[]
}

/**
 * Rewrites a stack into a preview, which shares with production only what the override file explicitly sets.
 * @throws ShoalError `bad-stack-file`, listing every setting that would give access to production
 */
export function previewModel(model: StackModel, plan: PreviewRewriteOptions): PreviewModel {
  const context = new PreviewRewriteContext(model, plan)
  const routes = new PreviewRouteRewriter(context)
  const labels = new PreviewLabelRewriter(context, routes)
  const services = mapValues(model.services, (service, name) => previewService(context, name, labels.of(name, service)))
  const next = {
    ...model,
    name: context.stack,
    services: withPreviewImages(context, services),
    networks: previewNetworks(context),
    volumes: previewVolumes(context),
    secrets: previewSecrets(context),
    configs: previewConfigs(context),
  }
  checkNameLengths(context, next)
  context.throwIfErrors()
  noteProductionHosts(context, routes)
  return {
    stack: context.stack,
    model: { ...next, warnings: [...model.warnings, ...context.notes] },
    hosts: routes.served,
    httpOnlyServices: Object.entries(services).flatMap(([name, service]) => (isHttpOnly(service) ? name : [])),
  }
}

function isHttpOnly(service: ServiceModel): boolean {
  const own = Object.fromEntries(httpLabels(service[HTTP_KEY]).map(({ name, value }) => [name, value]))
  const read = orReason(() => readHttpRoutes({ ...service.labels, ...service.deploy?.labels, ...own }, { ports: [80] }))
  return typeof read !== 'string' && read.routes[0]?.tls === 'off'
}

function checkNameLengths(context: PreviewRewriteContext, model: StackModel): void {
  for (const kind of ['services', 'networks', 'secrets', 'configs'] as const)
    for (const key of Object.keys(model[kind])) {
      const name = `${context.stack}_${key}`
      if (name.length > SERVICE_NAME_LENGTH_MAX)
        context.addError(
          [kind, key],
          `its name ${name} has more than ${SERVICE_NAME_LENGTH_MAX} characters; give the preview a shorter one`,
        )
    }
}

/** Warns of variables that contain a production host name. That may be intended, so they are not rewritten. */
function noteProductionHosts(context: PreviewRewriteContext, routes: PreviewRouteRewriter): void {
  for (const [name, { environment, build }] of Object.entries(context.model.services))
    for (const [variable, value] of Object.entries({ ...build?.args, ...environment }))
      if (routes.mentionedIn((value ?? '').replace(/[\w.+-]+@[\w.-]+$/, '')).length > 0)
        context.noteChange("production's host name, where ${SHOAL_PREVIEW_URL} may be meant", `${variable} of ${name}`)
}

/** Renames built images to preview-specific names, also where other services run or mount them. */
function withPreviewImages(context: PreviewRewriteContext, services: Named<ServiceModel>): Named<ServiceModel> {
  const nameOf = (service: string): string =>
    withPreviewMark(`${sanitizeName(context.stack)}_${sanitizeName(service)}`, context.plan.id)
  const renamed = new Map(
    Object.entries(services).flatMap(([name, { build, image }]) =>
      build === undefined
        ? []
        : [image ?? `${context.plan.of}_${name}`, ...(build.tags ?? [])].map(old => [familiarImage(old), nameOf(name)]),
    ) as (readonly [string, string])[],
  )
  const next = (image: string): string => renamed.get(familiarImage(image)) ?? image
  return mapValues(services, (service, name) => {
    const { build, image, volumes } = service
    return {
      ...service,
      ...(image !== undefined && { image: next(image) }),
      ...(build && {
        image: nameOf(name),
        build: omit(
          build,
          key => key === 'tags' || (key === 'cache_to' && !context.isOverridden(['services', name, 'build', key])),
        ),
      }),
      ...(volumes && {
        volumes: volumes.map(mount =>
          mount.type === 'image' ? { ...mount, source: next(mount.source ?? '') } : mount,
        ),
      }),
    }
  })
}

function sanitizeName(name: string): string {
  return (
    name
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .replace(/^-|-$/g, '') || 'x'
  )
}
