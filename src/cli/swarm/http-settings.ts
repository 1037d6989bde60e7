import { ACME_DIRECTORY, ACME_EMAIL, HTTP_INGRESS } from '../../api/swarm/http/ingress-settings.ts'
import { text, toggle, type FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'

/** Names for directories of Let's Encrypt, from its documentation. */
const DIRECTORIES: Readonly<Record<string, string>> = {
  letsencrypt: 'https://acme-v02.api.letsencrypt.org/directory',
  'letsencrypt-staging': 'https://acme-staging-v02.api.letsencrypt.org/directory',
}

/** Flags of both `swarm init` and `swarm update`. */
export const HTTP_FLAGS = {
  'http-ingress': toggle('Serve HTTP and HTTPS routes of services on ports 80 and 443 of all nodes: true or false', {
    takesWord: true,
  }),
  'acme-directory': text(
    'Certificate authority for HTTPS: letsencrypt, letsencrypt-staging or the URL of an ACME directory. You accept ' +
      'its terms of service. Turns on the HTTP ingress',
    { value: 'url' },
  ),
  'acme-email': text('Address to which the certificate authority writes', { value: 'address' }),
}

/** Cluster labels for the flags that were given. */
export function httpLabels(
  flags: FlagValues<typeof HTTP_FLAGS>,
  given: ReadonlySet<string>,
): readonly (readonly [string, string])[] {
  const directory = flags['acme-directory']
  const email = flags['acme-email']
  const isOn = given.has('http-ingress') ? flags['http-ingress'] : (directory ?? '') !== ''
  return [
    ...(given.has('http-ingress') || isOn ? [[HTTP_INGRESS, String(isOn)] as const] : []),
    ...(directory === undefined ? [] : [[ACME_DIRECTORY, directoryUrl(directory)] as const]),
    ...(email === undefined ? [] : [[ACME_EMAIL, email] as const]),
  ]
}

function directoryUrl(text: string): string {
  const url = DIRECTORIES[text] ?? text
  if (url !== '' && !(URL.canParse(url) && url.startsWith('https://')))
    throw badUsage(`--acme-directory: "${text}" is not ${Object.keys(DIRECTORIES).join(', ')} or an https:// URL`)
  return url
}
