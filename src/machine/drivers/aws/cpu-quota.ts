import { readVariable } from '../cloud/environment.ts'
import type { Call } from '../cloud/provider.ts'
import type { Quota } from '../cloud/sizes.ts'
import { connectAws } from './connect.ts'
import { filters, type Ec2Api } from './ec2-api.ts'
import { textAt, type XmlElement } from './xml.ts'

/** The instance types that count for the quota of standard on-demand instances. */
export const STANDARD_TYPE = /^([acdhimrtz]|i[ms])\d/
const CPU_QUOTA = { ServiceCode: 'ec2', QuotaCode: 'L-1216C47A' }
const QUOTAS_ENDPOINT_VARIABLE = 'AWS_ENDPOINT_URL_SERVICE_QUOTAS'

/** The vCPU limit and usage of standard instances. Undefined if Service Quotas cannot be queried. */
export async function readCpuQuota(call: Call<'region'>, ec2: Ec2Api): Promise<Omit<Quota, 'each'> | undefined> {
  const limit = await readCpuLimit(call)
  if (limit === undefined) return undefined
  const running = filters({ 'instance-state-name': ['pending', 'running'] })
  const instances = await ec2.list('DescribeInstances', 'reservationSet/item/instancesSet/item', running)
  const isCounted = (instance: XmlElement): boolean =>
    STANDARD_TYPE.test(textAt(instance, 'instanceType') ?? '') && textAt(instance, 'instanceLifecycle') === undefined
  const cpusOf = (instance: XmlElement): number =>
    Number(textAt(instance, 'cpuOptions/coreCount') ?? 0) * Number(textAt(instance, 'cpuOptions/threadsPerCore') ?? 1)
  const used = instances.filter(isCounted).reduce((sum, instance) => sum + cpusOf(instance), 0)
  return { name: 'Running On-Demand Standard instances (vCPUs)', limit, used }
}

async function readCpuLimit(call: Call<'region'>): Promise<number | undefined> {
  const isSet = (...names: string[]): boolean => readVariable(call.environment, ...names) !== undefined
  // Credentials for another implementation of EC2 must not go to AWS.
  if (isSet('AWS_ENDPOINT_URL_EC2') && !isSet(QUOTAS_ENDPOINT_VARIABLE, 'AWS_ENDPOINT_URL')) return undefined
  const api = connectAws(call, {
    name: 'servicequotas',
    variable: QUOTAS_ENDPOINT_VARIABLE,
    headers: { 'content-type': 'application/x-amz-json-1.1', 'x-amz-target': 'ServiceQuotasV20190624.GetServiceQuota' },
    readRefusal: () => ({}),
  })
  try {
    return (await api.json<{ Quota?: { Value?: number } }>('POST', '/', { json: CPU_QUOTA, once: true })).Quota?.Value
  } catch {
    // The quota check is optional, because IAM policies for EC2 do not grant access to Service Quotas.
    call.signal.throwIfAborted()
    return undefined
  }
}
