/** Announces registry logins that expire. Afterwards, only the nodes that have an image can supply it. */
import { resolveImage } from '../../../../manager/store/image-catalog.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import { HOUR_MS, MINUTE_MS, type Finding, type DetectionContext } from '../../../../manager/troubles/finding.ts'
import type { Service } from '../../../api/generated/objects.ts'
import { isTaskServing } from '../../../api/swarm/task-state.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { memoize } from '../../../base/memoize.ts'
import { holdersOf } from './image-broker.ts'

/** Tokens of GitHub Actions, GitLab's jobs and Google Cloud, which do not say when they expire: in about an hour. */
const SHORT_LIVED = /^(?:ghs_|glcbt-|ya29\.)/

/** When the service's login expires; Infinity if it does not say. ECR's passwords and JSON Web Tokens do. */
const loginExpiryMs = memoize(({ spec, meta }: Service): number => {
  const { password, identitytoken, registrytoken } = decodeObject(spec?.task?.container?.registryAuth)
  const secret =
    [password, identitytoken, registrytoken].find((each): each is string => typeof each === 'string' && each !== '') ??
    ''
  const seconds = decodeObject(secret)['expiration'] ?? decodeObject(secret.split('.')[1])['exp']
  if (typeof seconds === 'number' && seconds > 0 && seconds < 2 ** 32) return seconds * 1000
  return SHORT_LIVED.test(secret) ? (meta?.updatedAtMs || Infinity) + HOUR_MS : Infinity
})

function decodeObject(base64 = ''): Readonly<Record<string, unknown>> {
  try {
    return base64 === '' ? {} : { ...(JSON.parse(atob(base64.replaceAll('-', '+').replaceAll('_', '/'))) as object) }
  } catch {
    return {}
  }
}

/**
 * The services that could not start elsewhere if their node were lost. They are one trouble, since they share a cause.
 */
export function expiredLogins({ view, nowMs }: DetectionContext): readonly Finding[] {
  if (view.list('node').length < 2) return []
  const names = view
    .list('service')
    .filter(service => loginExpiryMs(service) <= nowMs && view.tasksOfService(service.id).some(isTaskServing))
    .filter(service => {
      const image = service.spec?.task?.container?.image ?? ''
      return resolveImage(view, image) === undefined && holdersOf(view, service, image).length < 2
    })
    .map(nameOf)
  if (names.length === 0) return []
  return [
    {
      ...{ kind: 'credential-expiring', key: 'registries', graceMs: MINUTE_MS, figure: someNames(names.sort()) },
      subject: { type: 'cluster', id: view.cluster()?.id ?? '', name: '' },
      title: 'A registry login has expired, and only one node has the image',
      cause: 'If that node is lost, the service cannot start elsewhere.',
      remedy:
        'Log in again, and run "shoal service update --with-registry-auth SERVICE", which restarts nothing. ' +
        'A lasting login or a replica on a second node ends this for good.',
    },
  ]
}
