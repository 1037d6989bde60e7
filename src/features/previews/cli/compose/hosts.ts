import { shortened } from '../../../../api/swarm/labels/preview.ts'

const DNS_LABEL_LENGTH_MAX = 63

/** A wildcard host name, such as `*.example.com`, among the cluster's HTTP routes. */
export interface Wildcard {
  /** The domain without the leading `*.`. */
  readonly domain: string
  /** The route's TLS mode, as in the label `shoal.http.tls`. */
  readonly tls: string
}

export interface PreviewDomains {
  /** The value of `--preview-domain`, which applies to all host names. */
  readonly given?: string | undefined
  readonly wildcards: readonly Wildcard[]
}

export interface PreviewHost {
  readonly host: string
  readonly wildcard?: Wildcard | undefined
}

/**
 * A preview's counterpart of a host name: `shop--pr-42.preview.example.com` under a wildcard or a given domain, else
 * `pr-42.shop.example.com`. The two hyphens keep it apart from the names that others have in that domain.
 */
export function previewHost(original: string, slug: string, { given, wildcards }: PreviewDomains): PreviewHost {
  const host = original.replace(/^\*/, 'any')
  const wildcard = given === undefined ? nearestWildcard(host, wildcards) : wildcards.find(w => w.domain === given)
  const domain = given ?? wildcard?.domain
  if (domain === undefined) return { host: `${slug}.${host}` }
  const labels = host.split('.')
  const own = labels.slice(0, labels.length - commonSuffixLabelCount(host, domain))
  const name = (own.length > 0 ? own : labels)
    .join('-')
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-|-$/g, '')
  // Certificate authorities reject hyphens as third and fourth character, which are reserved (RFC 5890).
  const first = name.length === 2 ? `${name}-preview` : shortened(name, DNS_LABEL_LENGTH_MAX - slug.length - 2)
  return { host: `${first}--${slug}.${domain}`, wildcard }
}

/**
 * Picks the wildcard closest to a host name. Wildcards of unrelated domains are ignored, since they may belong to
 * another project. Among equals, a name such as `*.preview.…` wins.
 */
function nearestWildcard(host: string, wildcards: readonly Wildcard[]): Wildcard | undefined {
  const isForPreviews = ({ domain }: Wildcard): number => Number(/^(?:p?reviews?|pr)\./.test(domain))
  return wildcards
    .filter(
      ({ domain }) =>
        commonSuffixLabelCount(host, domain) >= Math.max(registrableLabelCount(domain), domain.split('.').length - 1),
    )
    .toSorted(
      (a, b) =>
        Number(a.tls === 'off') - Number(b.tls === 'off') ||
        isForPreviews(b) - isForPreviews(a) ||
        commonSuffixLabelCount(host, b.domain) - commonSuffixLabelCount(host, a.domain) ||
        a.domain.length - b.domain.length ||
        (a.domain < b.domain ? -1 : 1),
    )[0]
}

/** Number of DNS labels in the registrable domain: 3 under a public suffix such as `co.uk`, otherwise 2. */
function registrableLabelCount(domain: string): number {
  return /(?:^|\.)[a-z]{2,3}\.[a-z]{2}$/.test(domain) ? 3 : 2
}

/** The number of trailing DNS labels that two host names have in common. */
function commonSuffixLabelCount(one: string, other: string): number {
  const [ones, others] = [one.split('.').reverse(), other.split('.').reverse()]
  const differs = ones.findIndex((label, at) => label !== others[at])
  return differs < 0 ? ones.length : differs
}
