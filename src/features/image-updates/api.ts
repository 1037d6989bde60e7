import type { ImageUpdateStatus, SeenImage } from '../../api/generated/image-updates.ts'
import { IMAGE_UPDATES_RPC } from '../../api/generated/methods.ts'
import { versionNeeded } from '../../api/swarm/capability.ts'
import { writtenName } from '../../api/swarm/labels/image-policy.ts'
import { ShoalError } from '../../base/errors.ts'
import { managerCaller } from '../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../../daemon/feature.ts'
import { deployerControl } from '../../http/access/deployer-control.ts'
import { ruledRoute, scoped, VIEWER } from '../../http/access/route-rules.ts'
import { timeText } from '../../http/convert/json-value.ts'
import { scopeOf } from '../../http/server/caller.ts'
import { json } from '../../http/server/reply.ts'
import type { ImageUpdateStatusJson } from './model.ts'

/** The API route that lists the update status of services with the label `shoal.update`. */
export function imageUpdatesApi({ swarm, control }: Pick<FeatureDeps, 'swarm' | 'control'>): FeatureApi {
  const message = `image updates need ${versionNeeded('update-labels')} on all managers: upgrade them`
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  const list = ruledRoute('GET', '/shoal/image-updates', scoped(VIEWER), async request => {
    const [scope, { signal }] = [scopeOf(request), request]
    const { services } = await call(IMAGE_UPDATES_RPC.list, {}, signal)
    const visible = scope && (await deployerControl(control, scope).list('service', {}, signal))
    return json(services.filter(({ serviceId }) => visible?.some(({ id }) => id === serviceId) ?? true).map(toJson))
  })
  return { routes: [list] }
}

function toJson({
  serviceId,
  service,
  policy,
  watch,
  checkedAtMs,
  dueAtMs,
  waitsFor,
}: ImageUpdateStatus): ImageUpdateStatusJson {
  const { image = '', offered = [], skipped = [], outdated = [], problem = '' } = watch ?? {}
  const nameOf = ({ tag, digest }: SeenImage): string => `${writtenName(image)}:${tag}@${digest}`
  return {
    ServiceID: serviceId,
    Service: service,
    Policy: policy,
    Image: image,
    Offered: offered.map(each => ({ Image: nameOf(each), SeenAt: timeText(each.sinceMs) })),
    Skipped: skipped.map(nameOf),
    ...(checkedAtMs > 0 && { CheckedAt: timeText(checkedAtMs) }),
    ...(dueAtMs > 0 && { DueAt: timeText(dueAtMs) }),
    ...(waitsFor !== '' && { WaitsFor: waitsFor }),
    ...(outdated.length > 0 && { Outdated: outdated }),
    ...(problem !== '' && { Problem: problem }),
  }
}
