import { readCredential, readEndpoint, readVariable } from '../cloud/environment.ts'
import { FORM_TYPE, ProviderApi } from '../cloud/provider-api.ts'
import { reasonOf, type Refusal } from '../cloud/provider-errors.ts'
import type { Call } from '../cloud/provider.ts'
import { badOption } from '../driver-options.ts'
import { signPost } from './signature.ts'
import { parseXml, select, textAt, type XmlElement } from './xml.ts'

const VERSION = '2016-11-15'
/** The region becomes part of a host name. */
const REGION = /^[a-z]{2}(-[a-z]+){1,2}-\d{1,2}$/

type Value = string | number | boolean | undefined | readonly Value[] | Parameters
export interface Parameters {
  readonly [name: string]: Value
}

/** EC2's query API: signed form posts, answered in XML. */
export class Ec2Api {
  readonly #api: ProviderApi

  constructor(call: Call<'region'>) {
    const { environment, clock } = call
    const { region } = call.settings
    if (!REGION.test(region)) throw badOption(`unknown region "${region}" at AWS: use one such as eu-central-1`)
    const credentials = {
      accessKeyId: readCredential(environment, ['AWS_ACCESS_KEY_ID'], 'the id of an access key'),
      secretAccessKey: readCredential(environment, ['AWS_SECRET_ACCESS_KEY'], 'the secret of the access key'),
    }
    const session = readVariable(environment, 'AWS_SESSION_TOKEN')
    const standard = `https://ec2.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
    this.#api = new ProviderApi({
      ...call,
      title: `AWS in ${region}`,
      endpoint: readEndpoint(environment, ['AWS_ENDPOINT_URL_EC2', 'AWS_ENDPOINT_URL'], standard),
      variables: "this computer's clock, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN",
      secrets: [...Object.values(credentials), ...(session === undefined ? [] : [session])],
      authorize: async (url, body) => {
        const sent = {
          'content-type': FORM_TYPE,
          'x-amz-date': new Date(clock.nowMs()).toISOString().replace(/[-:]|\.\d+/g, ''),
          ...(session === undefined ? {} : { 'x-amz-security-token': session }),
        }
        const post = { path: url.pathname, headers: { ...sent, host: url.host }, body }
        return { ...sent, authorization: signPost(post, region, credentials) }
      },
      readRefusal,
    })
  }

  async call(action: string, parameters: Parameters): Promise<XmlElement> {
    const form = flatten('', { Action: action, Version: VERSION, ...parameters }).join('&')
    const root = parseXml((await this.#api.send('POST', '/', { form })).body)
    if (root?.name === `${action}Response`) return root
    throw this.#api.error({ message: `the response to ${action} is not EC2's XML`, reason: 'busy' })
  }

  /** The elements at `path` of all pages. */
  list(action: string, path: string, parameters: Parameters): Promise<XmlElement[]> {
    return this.#api.pages(async NextToken => {
      const page = await this.call(action, { ...parameters, NextToken })
      return [select(page, path), textAt(page, 'nextToken')]
    })
  }
}

export function filters(values: Readonly<Record<string, string | readonly string[]>>): Parameters {
  return { Filter: Object.entries(values).map(([Name, value]) => ({ Name, Value: [value].flat() })) }
}

/** `{A: [{B: 'x'}]}` becomes `A.1.B=x`. */
function flatten(name: string, value: Value): string[] {
  if (value === undefined) return []
  if (typeof value !== 'object') return [`${name}=${encodeURIComponent(value)}`]
  return Object.entries<Value>(value as Parameters).flatMap(([key, inner]) =>
    flatten(name === '' ? key : `${name}.${Array.isArray(value) ? Number(key) + 1 : key}`, inner),
  )
}

function readRefusal(body: string): Refusal {
  const root = parseXml(body)
  const code = textAt(root, 'Errors/Error/Code')
  const reason = reasonOf(code ?? '', [
    [/^(RequestLimitExceeded|DependencyViolation|IncorrectInstanceState)$/, 'busy'],
    [/LimitExceeded$|^InsufficientInstanceCapacity$/, 'quota'],
    [/^(AuthFailure|UnauthorizedOperation|SignatureDoesNotMatch|RequestExpired|OptInRequired)$/, 'credentials'],
    [/\.(NotFound|Malformed)$|^InvalidInstanceType$/, 'missing'],
    [/\.Duplicate$/, 'exists'],
  ])
  return { code, message: textAt(root, 'Errors/Error/Message'), reason }
}
