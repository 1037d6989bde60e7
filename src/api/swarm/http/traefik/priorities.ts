import { isDeepStrictEqual } from 'node:util'
import { groupBy } from '../../../../base/group-by.ts'
import type { HttpMiddlewares } from '../http-route.ts'
import { badLabelText, badValue, shown, type Label } from '../http-values.ts'
import type { LabelReport } from '../label-report.ts'
import { lacksGuardOf } from '../route-parts.ts'
import type { TraefikOptions } from './options.ts'
import type { RouterBinding } from './routers.ts'

/** Traefik tries routers by descending priority: the `priority` option, or else the length of the rule. */
export interface Priority {
  readonly value: number
  readonly label?: Label
}

export function readPriority(options: TraefikOptions, rule: Label): Priority {
  const label = options.label('priority')
  if (label === undefined) return { value: rule.value.length }
  const text = label.value.trim()
  if (!/^-?\d{1,15}$/.test(text)) throw badValue(label, 'a whole number')
  options.report.note(label, 'it orders the routers of this service; between services the longest path wins')
  return Number(text) === 0 ? { value: rule.value.length } : { value: Number(text), label }
}

/**
 * Emulates Traefik's priorities, by which a router can shadow one with a longer path. Our proxy always chooses the
 * longest path, so a router shadowed through a priority label is given the other's settings.
 * @throws ShoalError `invalid-spec` if a shadowed router keeps its own settings, and lacks an access control of the
 * other
 */
export function applyPriorities(routers: readonly RouterBinding[], report: LabelReport): readonly RouterBinding[] {
  const highestFirst = routers.toSorted((a, b) => b.priority.value - a.priority.value)
  const byHost = groupBy(highestFirst, ({ host }) => host)
  return routers.map(inner => {
    const ofHost = byHost.get(inner.host) ?? []
    const outers = ofHost.filter(other => shadows(other, inner))
    // Version 0.1.0 refused a router that is shadowed by one with different access controls, even on the other port.
    if (outers.some(({ target }) => hasDifferentGuards(target.middlewares, inner.target.middlewares)))
      report.needsNewerNodes(inner.label)
    const outer = outers.find(({ serves }) => (serves === 'secure') === (inner.serves === 'secure'))
    if (outer === undefined || isDeepStrictEqual(outer.target, inner.target)) return inner
    const isSecured = ofHost.some(
      ({ serves, path, exact }) => serves === 'secure' && path === inner.path && exact === inner.exact,
    )
    return resolveShadowed(inner, outer, outer.serves !== 'redirect' || isSecured, report)
  })
}

function hasDifferentGuards(outer: HttpMiddlewares, inner: HttpMiddlewares): boolean {
  return lacksGuardOf({}, outer) && (lacksGuardOf(inner, outer) || lacksGuardOf(outer, inner))
}

function shadows(outer: RouterBinding, inner: RouterBinding): boolean {
  return (
    outer.priority.value > inner.priority.value &&
    inner.serves !== 'redirect' &&
    !outer.exact &&
    inner.path.startsWith(outer.path) &&
    (inner.exact || inner.path !== outer.path)
  )
}

/**
 * Gives a shadowed router (`inner`) the settings of the one that shadows it (`outer`), if a priority label asks for
 * that and `inner` loses no access control. Other shadowing is treated as a mistake.
 * @param keepsRoute false if `outer` only redirects to HTTPS, and no HTTPS router has the path of `inner`
 */
function resolveShadowed(
  inner: RouterBinding,
  outer: RouterBinding,
  keepsRoute: boolean,
  report: LabelReport,
): RouterBinding {
  const place = `${inner.host}${inner.path}`
  const [innerMiddlewares, outerMiddlewares] = [inner.target.middlewares, outer.target.middlewares]
  const priorityLabel = outer.priority.label ?? inner.priority.label
  if (
    priorityLabel !== undefined &&
    keepsRoute &&
    // `missing` is set if a router names an undefined middleware.
    outer.missing === undefined &&
    !lacksGuardOf(outerMiddlewares, innerMiddlewares)
  ) {
    report.needsNewerNodes(priorityLabel)
    return { ...inner, serves: outer.serves, target: outer.target }
  }
  if (lacksGuardOf(innerMiddlewares, outerMiddlewares) && outer.serves !== 'redirect')
    throw badLabelText(
      inner.label,
      `in Traefik ${place} has the protection of ${shown(outer.label.name)}, whose priority is higher; give this ` +
        'router the same middlewares, or a higher priority',
    )
  if (inner.missing === undefined)
    report.unsupported(
      inner.label,
      `in Traefik ${place} goes to ${shown(outer.label.name)}, whose priority is higher; give this router a priority ` +
        `above ${outer.priority.value}, or leave it out`,
    )
  return inner
}
