import { isDeepStrictEqual } from 'node:util'
import { badLabelText, badValue, shown, type Label } from './http-values.ts'
import type { TraefikOptions, Warn } from './traefik-options.ts'
import type { Front } from './traefik-routers.ts'

/** Traefik asks routers in this order, the highest first: by the option, else by the length of the rule. */
export function readPriority(options: TraefikOptions, rule: Label, warn: Warn): number {
  const label = options.label('priority')
  if (label === undefined) return rule.value.length
  const text = label.value.trim()
  if (!/^-?\d{1,15}$/.test(text)) throw badValue(label, 'a whole number')
  warn(`label ${shown(label.name)}: accepted without effect; of the routes for a host the longest path wins`)
  return Number(text) === 0 ? rule.value.length : Number(text)
}

/**
 * In Traefik a router may take all requests of one with a longer path, and so protect it. Here the longest path wins.
 * @throws ShoalError `invalid-spec` when that would leave a path unprotected
 */
export function refuseUncovered(fronts: readonly Front[]): void {
  const byHost = new Map<string, Front[]>()
  for (const front of fronts) {
    const group = byHost.get(front.host) ?? []
    group.push(front)
    byHost.set(front.host, group)
  }
  for (const group of byHost.values())
    for (const outer of group.filter(isGuarded))
      for (const inner of group)
        if (outer.priority > inner.priority && covers(outer, inner) && !isAsSafe(inner, outer))
          throw badLabelText(
            inner.label,
            `in Traefik ${inner.host}${inner.path} has the protection of ${shown(outer.label.name)}, whose priority ` +
              'is higher; give this router the same middlewares, or a higher priority',
          )
}

function covers(outer: Front, inner: Front): boolean {
  const isSamePlace = outer.path === inner.path && outer.exact === inner.exact
  return !outer.exact && !isSamePlace && inner.path.startsWith(outer.path) && inner.serves !== 'redirect'
}

function isGuarded({ target }: Front): boolean {
  return Object.values(guardOf({ target })).some(guard => guard !== undefined)
}

function isAsSafe(inner: Front, outer: Front): boolean {
  return isDeepStrictEqual(guardOf(inner), guardOf(outer))
}

function guardOf({ target: { middlewares } }: Pick<Front, 'target'>): object {
  const { auth, forwardAuth, allow } = middlewares
  return { auth, forwardAuth, allow }
}
