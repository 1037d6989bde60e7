import { accepted, working } from './setting.ts'
import { badConfig, integerType, LIST, TEXT, textType } from './setting-types.ts'

const PROXY = textType((text, name) => {
  if (text !== '' && !/^https?:$/.test(URL.canParse(text) ? new URL(text).protocol : ''))
    throw badConfig(`invalid ${name}: give http://host:port or https://host:port`)
  return text
})

/** Registries and proxies. */
export const IMAGE_SETTINGS = {
  registryMirrors: working({
    flag: '--registry-mirror <url>',
    key: 'registry-mirrors',
    type: LIST,
    fallback: [],
    reloadable: true,
    help: 'Registry mirror to pull images from first',
  }),
  insecureRegistries: working({
    flag: '--insecure-registry <name>',
    key: 'insecure-registries',
    type: LIST,
    fallback: [],
    reloadable: true,
    help: 'Allow a registry without TLS or with an untrusted certificate',
  }),
  downloadsMax: working({
    flag: '--max-concurrent-downloads <count>',
    key: 'max-concurrent-downloads',
    type: integerType(1),
    fallback: 3,
    reloadable: true,
    help: 'Maximum number of concurrent layer downloads (default 3)',
  }),
  uploadsMax: working({
    flag: '--max-concurrent-uploads <count>',
    key: 'max-concurrent-uploads',
    type: integerType(1),
    fallback: 5,
    reloadable: true,
    help: 'Maximum number of concurrent layer uploads (default 5)',
  }),
  downloadAttemptsMax: working({
    flag: '--max-download-attempts <count>',
    key: 'max-download-attempts',
    type: integerType(1),
    fallback: 5,
    reloadable: true,
    help: 'Maximum number of attempts for each download (default 5)',
  }),

  nondistributable: accepted({
    flag: '--allow-nondistributable-artifacts <registry>',
    key: 'allow-nondistributable-artifacts',
    type: LIST,
    why: 'all layers are pushed, as in current Docker versions',
  }),
  httpProxy: working({
    flag: '--http-proxy <url>',
    key: 'http-proxy',
    type: PROXY,
    fallback: '',
    help: 'Proxy for outgoing HTTP (default $HTTP_PROXY)',
  }),
  httpsProxy: working({
    flag: '--https-proxy <url>',
    key: 'https-proxy',
    type: PROXY,
    fallback: '',
    help: 'Proxy for outgoing HTTPS (default $HTTPS_PROXY, else the HTTP proxy)',
  }),
  noProxy: working({
    flag: '--no-proxy <hosts>',
    key: 'no-proxy',
    type: TEXT,
    fallback: '',
    help: 'Comma-separated hosts and domains to reach without the proxy (default $NO_PROXY)',
  }),
} as const
