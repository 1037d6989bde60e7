import { isDeepStrictEqual } from 'node:util'
import type { HttpRoute } from './http-route.ts'
import { badLabelText, shown } from './http-values.ts'
import type { Warn } from './traefik-options.ts'
import type { Front } from './traefik-routers.ts'

/**
 * Makes one route of the routers for plain HTTP and for HTTPS of a host and path. What Traefik would serve over HTTPS
 * alone is redirected from plain HTTP.
 * @throws ShoalError `invalid-spec` when routers contradict each other, or all lead to HTTPS and none is there
 */
export function joinFronts(fronts: readonly Front[], warn: Warn): readonly HttpRoute[] {
  const secured = new Set(fronts.filter(isSecure).map(({ host }) => host))
  const groups = new Map<string, Front[]>()
  for (const front of fronts) {
    const key = JSON.stringify([front.host, front.path, front.exact])
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [front])
    else group.push(front)
  }
  const routes = [...groups.values()].flatMap(group => joinGroup(group, secured, warn) ?? [])
  const [first] = fronts
  if (routes.length === 0 && first !== undefined)
    throw badLabelText(
      first.label,
      'it redirects to HTTPS, and no router is there; add one with entrypoints=websecure and tls=true',
    )
  return routes
}

function isSecure({ serves }: Front): boolean {
  return serves === 'secure' || serves === 'both'
}

function joinGroup(group: readonly Front[], secured: ReadonlySet<string>, warn: Warn): HttpRoute | undefined {
  const secure = single(group.filter(isSecure))
  const plain = single(group.filter(front => front.serves === 'plain' && !isReplaced(front, secured, warn)))
  const served = secure ?? plain
  if (served === undefined) {
    const [{ label, host }] = group as [Front]
    if (!secured.has(host))
      warn(`label ${shown(label.name)}: no route for ${host}; it redirects to HTTPS, and no router is there`)
    return undefined
  }
  const isAlsoPlain =
    secure?.serves === 'both' || (plain !== undefined && isDeepStrictEqual(plain.target, served.target))
  if (secure !== undefined && plain !== undefined && !isAlsoPlain)
    warn(`label ${shown(plain.label.name)}: plain HTTP is redirected, as the router for HTTPS has other settings`)
  const { host, path, exact, target } = served
  return {
    host,
    path,
    ...(exact ? { exact } : {}),
    ...target,
    tls: secure === undefined ? 'off' : 'auto',
    redirect: secure !== undefined && !(isAlsoPlain && group.every(({ serves }) => serves !== 'redirect')),
  }
}

/**
 * Whether a redirect takes the place of a router whose middlewares are unknown. Many stacks define the one that leads
 * to HTTPS in the labels of Traefik's own service.
 */
function isReplaced({ missing, host, label }: Front, secured: ReadonlySet<string>, warn: Warn): boolean {
  if (missing === undefined) return false
  if (!secured.has(host)) throw missing
  warn(`label ${shown(label.name)}: plain HTTP is redirected to HTTPS, as its middlewares are not in these labels`)
  return true
}

function single(fronts: readonly Front[]): Front | undefined {
  const [first, ...others] = fronts
  const different = others.find(({ target }) => !isDeepStrictEqual(target, first?.target))
  if (first !== undefined && different !== undefined)
    throw badLabelText(
      different.label,
      `${first.host}${first.path} has other settings in ${shown(first.label.name)}; leave one of the routers out`,
    )
  return first
}
