import { createHmac } from 'node:crypto'
import { sha256Hex } from '../../../system/sha256.ts'
import { readCredential, readEndpoint, readVariable } from '../cloud/environment.ts'
import { ProviderApi, type ApiSettings } from '../cloud/provider-api.ts'
import type { CallContext } from '../cloud/provider.ts'
import { badOption } from '../driver-options.ts'

/** The region becomes part of a host name. */
const REGION = /^[a-z]{2}(-[a-z]+){1,2}-\d{1,2}$/

export interface AwsService extends Pick<ApiSettings, 'readRefusal'> {
  /** The service's name in host names and signatures, such as `ec2`. */
  readonly name: string
  /** The environment variable that overrides the endpoint of this service alone. */
  readonly variable: string
  /** Headers for every request, including the content type. */
  readonly headers: Readonly<Record<string, string>>
}

/** Creates a client for an AWS API that takes signed POST requests. */
export function connectAws(call: CallContext<'region'>, service: AwsService): ProviderApi {
  const { environment, clock } = call
  const { region } = call.settings
  if (!REGION.test(region)) throw badOption(`unknown region "${region}" at AWS: use one such as eu-central-1`)
  const credentials = {
    accessKeyId: readCredential(environment, ['AWS_ACCESS_KEY_ID'], 'the id of an access key'),
    secretAccessKey: readCredential(environment, ['AWS_SECRET_ACCESS_KEY'], 'the secret of the access key'),
  }
  const session = readVariable(environment, 'AWS_SESSION_TOKEN')
  const defaultEndpoint = `https://${service.name}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  return new ProviderApi({
    ...call,
    title: `AWS in ${region}`,
    endpoint: readEndpoint(environment, [service.variable, 'AWS_ENDPOINT_URL'], defaultEndpoint),
    variables: "this computer's clock, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN",
    secrets: [...Object.values(credentials), ...(session === undefined ? [] : [session])],
    authorize: async (url, body) => {
      const sent = {
        ...service.headers,
        'x-amz-date': new Date(clock.nowMs()).toISOString().replace(/[-:]|\.\d+/g, ''),
        ...(session === undefined ? {} : { 'x-amz-security-token': session }),
      }
      const post = { path: url.pathname, headers: { ...sent, host: url.host }, body }
      return { ...sent, authorization: signPost(post, region, credentials, service.name) }
    },
    readRefusal: service.readRefusal,
  })
}

export interface AwsCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
}

export interface SignedPost {
  readonly path: string
  /** The headers to sign, with lower-case names. `host` and `x-amz-date` are required. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

const hmac = (key: Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest()

/** The Authorization header (Signature Version 4) of a POST without a query string. */
export function signPost(
  { path, headers, body }: SignedPost,
  region: string,
  credentials: AwsCredentials,
  service = 'ec2',
): string {
  const time = headers['x-amz-date'] ?? ''
  const scope = [time.slice(0, 8), region, service, 'aws4_request']
  const names = Object.keys(headers).sort()
  const lines = names.map(name => `${name}:${headers[name]?.trim().replace(/\s+/g, ' ')}`)
  const canonical = ['POST', path, '', ...lines, '', names.join(';'), sha256Hex(body)].join('\n')
  const key = scope.reduce(hmac, Buffer.from(`AWS4${credentials.secretAccessKey}`))
  const signature = hmac(key, ['AWS4-HMAC-SHA256', time, scope.join('/'), sha256Hex(canonical)].join('\n'))
  return (
    `AWS4-HMAC-SHA256 Credential=${credentials.accessKeyId}/${scope.join('/')}, ` +
    `SignedHeaders=${names.join(';')}, Signature=${signature.toString('hex')}`
  )
}
