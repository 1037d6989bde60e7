import { withPreviewMark } from '../../../../api/swarm/labels/preview.ts'
import { familiarImage } from '../../../../compose/convert/convert-service.ts'
import type { Named } from '../../../../compose/model-parts.ts'
import type { ServiceModel } from '../../../../compose/model-service.ts'
import { mapValues, without, type PreviewScope } from './preview-scope.ts'

/** Gives built images names of the preview's own, also where other services run or mount them. */
export function withPreviewImages(scope: PreviewScope, services: Named<ServiceModel>): Named<ServiceModel> {
  const nameOf = (service: string): string => withPreviewMark(`${plain(scope.stack)}_${plain(service)}`, scope.plan.id)
  const renamed = new Map(
    Object.entries(services).flatMap(([name, { build, image }]) =>
      build === undefined
        ? []
        : [image ?? `${scope.plan.of}_${name}`, ...(build.tags ?? [])].map(old => [familiarImage(old), nameOf(name)]),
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
        build: without(
          build,
          key => key === 'tags' || (key === 'cache_to' && !scope.isNamed(['services', name, 'build', key])),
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

function plain(name: string): string {
  return (
    name
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .replace(/^-|-$/g, '') || 'x'
  )
}
