import { proxiesIn, type Proxies } from '../../system/proxy-rules.ts'
import type { DaemonConfig } from './daemon-config.ts'

/**
 * The daemon's proxies: from the configuration, else from the environment, as in dockerd. Without a member the
 * connection is direct.
 */
export function proxiesOf(
  { httpProxy, httpsProxy, noProxy }: Pick<DaemonConfig, 'httpProxy' | 'httpsProxy' | 'noProxy'>,
  env: Readonly<Record<string, string | undefined>>,
): Proxies {
  const { http, https, none } = proxiesIn(env)
  return { http: httpProxy || http, https: httpsProxy || https, none: noProxy || none }
}

/** A proxy's URL without its credentials. */
export function maskedProxy(url: string | undefined): string {
  if (url === undefined || !URL.canParse(url)) return url ?? ''
  const { username, password } = new URL(url)
  return username === '' && password === '' ? url : url.replace(/\/\/[^@/]*@/, '//xxxxx:xxxxx@')
}
