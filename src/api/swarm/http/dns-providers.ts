import { decodeCommented } from '../../../base/text/decode-text.ts'
import { shellVariables } from '../../../base/text/shell-variables.ts'

/**
 * The allowed lego DNS providers and their environment variables, as comma-separated groups of "PREFIX_ NAME NAME…".
 * lego runs as root on the leader, so providers and variables that run programs or read host files are left out.
 */
const PROVIDERS: Readonly<Record<string, string>> = {
  allinkl: 'ALL_INKL_ LOGIN PASSWORD',
  arvancloud: 'ARVANCLOUD_ API_KEY',
  autodns: 'AUTODNS_ API_USER API_PASSWORD ENDPOINT CONTEXT',
  azuredns: 'AZURE_ CLIENT_ID CLIENT_SECRET TENANT_ID SUBSCRIPTION_ID RESOURCE_GROUP ZONE_NAME ENVIRONMENT',
  bluecat: 'BLUECAT_ SERVER_URL USER_NAME PASSWORD CONFIG_NAME DNS_VIEW',
  checkdomain: 'CHECKDOMAIN_ TOKEN ENDPOINT',
  clouddns: 'CLOUDDNS_ CLIENT_ID EMAIL PASSWORD',
  cloudflare:
    'CLOUDFLARE_ EMAIL API_KEY DNS_API_TOKEN ZONE_API_TOKEN BASE_URL, ' +
    'CF_ API_EMAIL API_KEY DNS_API_TOKEN ZONE_API_TOKEN',
  cloudns: 'CLOUDNS_ AUTH_ID AUTH_PASSWORD SUB_AUTH_ID',
  conoha: 'CONOHA_ TENANT_ID API_USERNAME API_PASSWORD REGION',
  constellix: 'CONSTELLIX_ API_KEY SECRET_KEY',
  desec: 'DESEC_ TOKEN',
  digitalocean: 'DO_ AUTH_TOKEN API_URL',
  dnsimple: 'DNSIMPLE_ OAUTH_TOKEN BASE_URL',
  dnsmadeeasy: 'DNSMADEEASY_ API_KEY API_SECRET SANDBOX',
  dode: 'DODE_ TOKEN',
  domeneshop: 'DOMENESHOP_ API_TOKEN API_SECRET',
  dreamhost: 'DREAMHOST_ API_KEY',
  duckdns: 'DUCKDNS_ TOKEN',
  dyn: 'DYN_ CUSTOMER_NAME USER_NAME PASSWORD',
  dynu: 'DYNU_ API_KEY',
  easydns: 'EASYDNS_ TOKEN KEY ENDPOINT',
  epik: 'EPIK_ SIGNATURE',
  exoscale: 'EXOSCALE_ API_KEY API_SECRET ENDPOINT API_ZONE',
  gandi: 'GANDI_ API_KEY',
  gandiv5: 'GANDIV5_ API_KEY PERSONAL_ACCESS_TOKEN',
  gcloud: 'GCE_ PROJECT SERVICE_ACCOUNT ALLOW_PRIVATE_ZONE ZONE_ID',
  gcore: 'GCORE_ PERMANENT_API_TOKEN',
  glesys: 'GLESYS_ API_USER API_KEY',
  godaddy: 'GODADDY_ API_KEY API_SECRET',
  hetzner: 'HETZNER_ API_KEY API_TOKEN',
  hostingde: 'HOSTINGDE_ API_KEY ZONE_NAME',
  hosttech: 'HOSTTECH_ API_KEY PASSWORD',
  httpreq: 'HTTPREQ_ MODE ENDPOINT USERNAME PASSWORD',
  hurricane: 'HURRICANE_ TOKENS',
  infomaniak: 'INFOMANIAK_ ACCESS_TOKEN ENDPOINT',
  internetbs: 'INTERNET_BS_ API_KEY PASSWORD',
  inwx: 'INWX_ USERNAME PASSWORD SHARED_SECRET SANDBOX',
  ionos: 'IONOS_ API_KEY',
  iwantmyname: 'IWANTMYNAME_ USERNAME PASSWORD',
  joker: 'JOKER_ API_MODE USERNAME PASSWORD API_KEY',
  linode: 'LINODE_ TOKEN',
  loopia: 'LOOPIA_ API_USER API_PASSWORD API_URL',
  luadns: 'LUADNS_ API_USERNAME API_TOKEN',
  mydnsjp: 'MYDNSJP_ MASTER_ID PASSWORD',
  mythicbeasts: 'MYTHICBEASTS_ USERNAME PASSWORD API_ENDPOINT AUTH_API_ENDPOINT',
  namecheap: 'NAMECHEAP_ API_USER API_KEY SANDBOX',
  namedotcom: 'NAMECOM_ USERNAME API_TOKEN',
  namesilo: 'NAMESILO_ API_KEY',
  nearlyfreespeech: 'NEARLYFREESPEECH_ API_KEY LOGIN',
  netcup: 'NETCUP_ CUSTOMER_NUMBER API_KEY API_PASSWORD',
  netlify: 'NETLIFY_ TOKEN',
  nicmanager: 'NICMANAGER_ API_LOGIN API_USERNAME API_EMAIL API_PASSWORD API_OTP API_MODE',
  nifcloud: 'NIFCLOUD_ ACCESS_KEY_ID SECRET_ACCESS_KEY',
  njalla: 'NJALLA_ TOKEN',
  ns1: 'NS1_ API_KEY',
  otc: 'OTC_ USER_NAME PASSWORD PROJECT_NAME DOMAIN_NAME IDENTITY_ENDPOINT PRIVATE_ZONE',
  ovh: 'OVH_ ENDPOINT APPLICATION_KEY APPLICATION_SECRET CONSUMER_KEY CLIENT_ID CLIENT_SECRET ACCESS_TOKEN',
  pdns: 'PDNS_ API_KEY API_URL SERVER_NAME API_VERSION',
  porkbun: 'PORKBUN_ SECRET_API_KEY API_KEY',
  rackspace: 'RACKSPACE_ USER API_KEY',
  regru: 'REGRU_ USERNAME PASSWORD',
  rfc2136: 'RFC2136_ TSIG_KEY TSIG_SECRET TSIG_ALGORITHM NAMESERVER DNS_TIMEOUT',
  rimuhosting: 'RIMUHOSTING_ API_KEY',
  route53:
    'AWS_ ACCESS_KEY_ID SECRET_ACCESS_KEY REGION HOSTED_ZONE_ID ASSUME_ROLE_ARN ' +
    'MAX_RETRIES EXTERNAL_ID WAIT_FOR_RECORD_SETS_CHANGED PRIVATE_ZONE SESSION_TOKEN',
  safedns: 'SAFEDNS_ AUTH_TOKEN',
  scaleway: 'SCALEWAY_ API_TOKEN PROJECT_ID, SCW_ ACCESS_KEY SECRET_KEY PROJECT_ID',
  selectel: 'SELECTEL_ API_TOKEN BASE_URL',
  servercow: 'SERVERCOW_ USERNAME PASSWORD',
  simply: 'SIMPLY_ ACCOUNT_NAME API_KEY',
  sonic: 'SONIC_ USER_ID API_KEY',
  stackpath: 'STACKPATH_ CLIENT_ID CLIENT_SECRET STACK_ID',
  variomedia: 'VARIOMEDIA_ API_TOKEN',
  vercel: 'VERCEL_ API_TOKEN TEAM_ID',
  versio: 'VERSIO_ USERNAME PASSWORD ENDPOINT',
  vscale: 'VSCALE_ API_TOKEN BASE_URL',
  vultr: 'VULTR_ API_KEY',
  wedos: 'WEDOS_ USERNAME WAPI_PASSWORD',
  yandex: 'YANDEX_ PDD_TOKEN',
  zoneee: 'ZONEEE_ API_USER API_KEY ENDPOINT',
  zonomi: 'ZONOMI_ API_KEY',
}
const TIMINGS = ['TTL', 'POLLING_INTERVAL', 'PROPAGATION_TIMEOUT', 'HTTP_TIMEOUT', 'SEQUENCE_INTERVAL']

export const DNS_PROVIDERS: readonly string[] = Object.keys(PROVIDERS)

/**
 * Reads a provider's credentials from an environment file.
 * @returns the variables, or an error message that never quotes a value
 */
export function readDnsCredentials(provider: string, file: Uint8Array): Readonly<Record<string, string>> | string {
  if (!DNS_PROVIDERS.includes(provider)) return `the DNS provider ${provider} is not supported`
  const providerVariables = (PROVIDERS[provider] ?? '').split(', ').flatMap(group => {
    const [prefix = '', ...names] = group.split(' ')
    return [...names, ...TIMINGS].map(name => prefix + name)
  })
  const allowed = [...providerVariables, 'LEGO_DISABLE_CNAME_SUPPORT']
  const text = decodeCommented(file)
  if (typeof text !== 'string') return `line ${text.line} is not UTF-8 or UTF-16; save the file as UTF-8`
  const variables: Record<string, string> = {}
  for (const { line, name = '', value } of shellVariables(text)) {
    if (!allowed.includes(name)) return `line ${line} is not NAME=VALUE with one of ${allowed.join(', ')}`
    if (value === undefined) return `line ${line}: the quotes of ${name} are not closed, or text follows them`
    if (value.includes('\0')) return `line ${line}: ${name} contains a zero byte`
    variables[name] = value
  }
  return variables
}
