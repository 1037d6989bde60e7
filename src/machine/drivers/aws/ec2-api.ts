import { hasCode } from '../../../base/errors.ts'
import { hasText } from '../../../client/error-text.ts'
import { FORM_TYPE, type ProviderApi } from '../cloud/provider-api.ts'
import { reasonOf, type Refusal } from '../cloud/provider-errors.ts'
import type { CallContext } from '../cloud/provider.ts'
import { connectAws } from './connect.ts'
import { parseXml, select, textAt, type XmlElement } from './xml.ts'

const VERSION = '2016-11-15'
const FREE_PLAN_REMEDY = 'on the free plan use --size t3.small or t4g.small, or upgrade the account'

type Value = string | number | boolean | undefined | readonly Value[] | Parameters
export interface Parameters {
  readonly [name: string]: Value
}

/** EC2's query API: signed form posts, answered in XML. */
export class Ec2Api {
  readonly #api: ProviderApi

  constructor(call: CallContext<'region'>) {
    const headers = { 'content-type': FORM_TYPE }
    this.#api = connectAws(call, { name: 'ec2', variable: 'AWS_ENDPOINT_URL_EC2', headers, readRefusal })
  }

  /**
   * Checks an action's parameters and permissions without running it. EC2 reports success as an error, which is
   * ignored.
   */
  async dryRun(action: string, parameters: Parameters): Promise<void> {
    await this.call(action, { ...parameters, DryRun: true }).catch((error: unknown) => {
      if (!hasCode(error, 'provider-refused') || !hasText(error, 'ec2DryRunPassed')) throw error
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
    [/LimitExceeded$/, 'quota'],
    [/^(InsufficientInstanceCapacity|Unsupported)$/, 'capacity'],
    [/^(AuthFailure|UnauthorizedOperation|SignatureDoesNotMatch|RequestExpired|OptInRequired)$/, 'credentials'],
    [/\.(NotFound|Malformed)$/, 'missing'],
    [/\.Duplicate$/, 'exists'],
  ])
  const message = textAt(root, 'Errors/Error/Message')
  const isFreePlan = hasText(message ?? '', 'ec2FreeTierOnly')
  return { code, message, reason, remedy: isFreePlan ? FREE_PLAN_REMEDY : undefined }
}
