/** The health path, which outside load balancers request by a node's address. */
import { CHECK_USER_AGENT } from './access-log.ts'
import { SharedConfigCollector } from './rule-helpers.ts'

export const HEALTH_PATH = '/.well-known/shoal-health'
/** HAProxy's variable with the Unix time of a load balancer's last health check. */
export const CHECKED_AT = 'proc.checked_at'
const HEALTH_MAP = 'health.map'

/**
 * `isolated`: the node reaches at most half of the nodes. It cannot tell whether it is cut off or a survivor, so only
 * checks with the parameter `strict` fail. `cut-off`: it also reaches no task of any site. `leaving`: its host shuts
 * down.
 */
export type NodeHealth = 'ok' | 'isolated' | 'cut-off' | 'leaving'

/** The state is in a map, so that a change needs no reload. */
export function healthFiles(health: NodeHealth): Readonly<Record<string, string>> {
  return { [HEALTH_MAP]: `node ${health}\n` }
}

/** @param isUnrouted the condition that no route matches */
export function healthRules(health: NodeHealth, shared: SharedConfigCollector, isUnrouted: string): readonly string[] {
  for (const [name, text] of Object.entries(healthFiles(health))) shared.files.set(name, text)
  const isCheck = '{ var(req.health) -m found }'
  const answer = (status: number): string =>
    `http-request return status ${status} content-type text/plain lf-string "%[var(req.health)]\\n" hdr ` +
    `Cache-Control no-store`
  return [
    `http-request set-var(req.health) str(node),map_str(${shared.folder}/${HEALTH_MAP}) if ${isUnrouted} ` +
      `{ path ${HEALTH_PATH} }`,
    `http-request set-log-level silent if ${isCheck}`,
    `http-request set-var(${CHECKED_AT}) date if ${isCheck} !{ req.fhdr(user-agent) -m str ${CHECK_USER_AGENT} }`,
    `${answer(200)} if { var(req.health) -m str ok } || { var(req.health) -m str isolated } !{ query -m beg strict }`,
    `${answer(503)} if ${isCheck}`,
  ]
}
