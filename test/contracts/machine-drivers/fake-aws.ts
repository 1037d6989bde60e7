import assert from 'node:assert/strict'
import { signPost } from '../../../src/machine/drivers/aws/connect.ts'
import { describeCatalog } from './aws-catalog.ts'
import { FakeCloud, pageOf, SECRET, type FakeRequest, type FakeResponse } from './fake-cloud.ts'

export const ACCESS_KEY_ID = 'AKIDMADEUP'
type Form = Partial<Record<string, string>>
interface Item {
  readonly kind: 'instance' | 'volume' | 'group'
  readonly id: string
  /** By the names of filters. */
  readonly facts: Form
  /** The request that created it; of a group, the one with its rules. */
  form?: Form
}

const TAGS = 'TagSpecification.N.(ResourceType|Tag.N.(Key|Value))'
const FILTERS = 'Filter.N.(Name|Value.N)|NextToken'
/** The parameters of each action: the required ones, and a pattern of the others. */
const ACTIONS: Partial<Record<string, readonly [string, string?]>> = {
  RunInstances: [
    'MinCount MaxCount ImageId InstanceType',
    `ClientToken|DryRun|UserData|SecurityGroupId.N|${TAGS}|MetadataOptions.Http(Tokens|PutResponseHopLimit)|` +
      'BlockDeviceMapping.N.(DeviceName|Ebs.(VolumeSize|VolumeType|DeleteOnTermination))|' +
      'NetworkInterface.N.(DeviceIndex|SubnetId|AssociatePublicIpAddress|SecurityGroupId.N)',
  ],
  StartInstances: ['InstanceId.1'],
  StopInstances: ['InstanceId.1', 'Force|SkipOsShutdown'],
  TerminateInstances: ['InstanceId.1'],
  CreateSecurityGroup: ['GroupName GroupDescription VpcId', TAGS],
  AuthorizeSecurityGroupIngress: [
    'GroupId',
    'IpPermissions.N.(IpProtocol|FromPort|ToPort|IpRanges.N.CidrIp|Groups.N.GroupId)',
  ],
  DeleteSecurityGroup: ['GroupId'],
  DescribeInstanceTypeOfferings: ['LocationType', FILTERS],
  DescribeImages: ['', `Owner.N|ImageId.N|${FILTERS}`],
  ...Object.fromEntries(
    ['Instances', 'Volumes', 'SecurityGroups', 'Vpcs', 'Subnets', 'RouteTables', 'InstanceTypes'].map(what => [
      `Describe${what}`,
      ['', FILTERS],
    ]),
  ),
}

const STATUSES: Partial<Record<string, number>> = {
  DryRunOperation: 412,
  UnauthorizedOperation: 403,
  InsufficientInstanceCapacity: 500,
}

/** Arrays become `item` elements. */
function xml(value: unknown): string {
  if (Array.isArray(value)) return value.map(item => `<item>${xml(item)}</item>`).join('\n')
  if (typeof value !== 'object' || value === null) return String(value)
  const fields = Object.entries(value).filter(([, inner]) => inner !== undefined)
  return fields.map(([name, inner]) => (xml(inner) === '' ? `<${name}/>` : `<${name}>${xml(inner)}</${name}>`)).join('')
}

function refuse(Code: string, status = STATUSES[Code] ?? 400): FakeResponse {
  return [status, xml({ Response: { Errors: { Error: { Code, Message: `&apos;${Code}&#39;` } } } })]
}

const indexes = (form: Form, pattern: string): string[] =>
  Object.keys(form).flatMap(name => new RegExp(`^${pattern}$`).exec(name)?.[1] ?? [])

function tagsOf(form: Form, type: string): Form {
  const [at] = indexes(form, '(.*)\\.ResourceType').filter(each => form[`${each}.ResourceType`] === type)
  const tags = indexes(form, `(${at}\\.Tag\\.\\d+)\\.Key`)
  return Object.fromEntries(tags.map(tag => [`tag:${form[`${tag}.Key`]}`, form[`${tag}.Value`]]))
}

/** After the description of EC2's API. Its signature check is ours: sdk-requests.test.ts compares that with AWS's. */
export class FakeAws extends FakeCloud {
  readonly #items = new Set<Item>()
  mayRunInstances = true

  environment(): Record<string, string> {
    const key = {
      AWS_ACCESS_KEY_ID: ACCESS_KEY_ID,
      AWS_SECRET_ACCESS_KEY: SECRET,
      AWS_SESSION_TOKEN: 'made/up+session',
    }
    return { ...key, AWS_ENDPOINT_URL_EC2: this.url, AWS_ENDPOINT_URL_SERVICE_QUOTAS: this.url }
  }

  remains(): string[] {
    return this.#live().map(({ kind, id, facts }) => `${kind} ${facts['tag:Name'] ?? id}`)
  }

  access(name: string) {
    const form = this.#live().find(({ facts }) => facts['tag:Name'] === name)?.form ?? assert.fail(name)
    const [header, config = ''] = atob(form.UserData ?? '').split('\n')
    assert.equal(header, '#cloud-config')
    const id = form['SecurityGroupId.1'] ?? form['NetworkInterface.1.SecurityGroupId.1']
    const rules = this.#byId(id)?.form ?? {}
    const ports = indexes(rules, '(.*)\\.IpProtocol').map(rule => {
      const field = (name: string) => rules[`${rule}.${name}`]
      const isPeer = field('Groups.1.GroupId') === id
      const source = field('IpRanges.1.CidrIp') === '0.0.0.0/0' ? 'everybody' : isPeer && 'machines'
      return `${source} ${field('IpProtocol')}/${[...new Set([field('FromPort'), field('ToPort')])].join('-')}`
    })
    return { keys: (JSON.parse(config) as { ssh_authorized_keys: string[] }).ssh_authorized_keys, ports }
  }

  addForeign(name: string): void {
    this.#add('instance', { 'tag:Name': name, 'instance-state-name': 'running' })
  }

  override isWrite({ body }: FakeRequest): boolean {
    return body.includes('Action=') && !/Action=Describe|DryRun=true/.test(body)
  }

  protected respond({ method, url, headers, body }: FakeRequest): FakeResponse {
    const isQuotas = headers['x-amz-target'] === 'ServiceQuotasV20190624.GetServiceQuota'
    const type = isQuotas ? 'x-amz-json-1.1' : 'x-www-form-urlencoded'
    assert.equal(`${method} ${url.pathname} ${headers['content-type']}`, `POST / application/${type}`)
    const names = /SignedHeaders=([^,]+)/.exec(headers.authorization ?? '')?.[1]?.split(';') ?? []
    for (const name of ['host', 'x-amz-date', 'x-amz-security-token']) assert.ok(names.includes(name), name)
    const post = { path: '/', body, headers: Object.fromEntries(names.map(name => [name, String(headers[name])])) }
    const credentials = { accessKeyId: ACCESS_KEY_ID, secretAccessKey: this.secret }
    if (headers.authorization !== signPost(post, 'us-east-1', credentials, isQuotas ? 'servicequotas' : 'ec2'))
      return refuse('AuthFailure', 401)
    if (isQuotas) {
      assert.deepEqual(JSON.parse(body), { ServiceCode: 'ec2', QuotaCode: 'L-1216C47A' })
      return this.tellsQuota ? [200, { Quota: { Value: 2 * this.quota } }] : [400, { __type: 'AccessDeniedException' }]
    }
    const { Action = '', Version, ...form } = Object.fromEntries(new URLSearchParams(body))
    assert.equal(Version, '2016-11-15')
    const [required, optional = ''] = ACTIONS[Action] ?? assert.fail(Action)
    for (const name of required.split(' ')) assert.ok(name === '' || form[name], `${name} is required`)
    const known = new RegExp(`^(${required.replaceAll(' ', '|')}|${optional.replaceAll('.N', '.\\d+')})$`)
    for (const name of Object.keys(form)) assert.match(name, known)
    const result = Action.startsWith('Describe') ? this.#describe(Action.slice(8), form) : this.#change(Action, form)
    if (typeof result === 'string') return refuse(result)
    const root = `${Action}Response`
    const namespace = 'xmlns="http://ec2.amazonaws.com/doc/2016-11-15/"'
    return [200, `<?xml version="1.0" encoding="UTF-8"?>\n<${root} ${namespace}>${xml(result)}</${root}>`]
  }

  /** A result, or the code of an error. */
  #describe(what: string, form: Form): object | string {
    const page = (field: string, all: object[]): object => {
      const [items, nextToken] = pageOf(all, form.NextToken)
      return { [field]: items, nextToken }
    }
    const valuesOf = (name: string): string[] | undefined => {
      const filter = indexes(form, '(.*)\\.Name').find(each => form[`${each}.Name`] === name)
      return filter === undefined ? undefined : indexes(form, `(${filter}\\.Value\\.\\d+)`).map(at => form[at] ?? '')
    }
    const listed = describeCatalog(what, form, valuesOf)
    if (listed !== undefined) return page(...listed)
    const kind = { Instances: 'instance', Volumes: 'volume', SecurityGroups: 'group' }[what]
    const matches = ({ facts }: Item, filter: string): boolean => {
      const name = form[`${filter}.Name`] ?? ''
      assert.match(name, /^(tag:.+|tag-key|instance-state-name|status|group-name|vpc-id)$/)
      const values = indexes(form, `(${filter}\\.Value\\.\\d+)`).map(value => form[value])
      return name === 'tag-key' ? `tag:${values[0]}` in facts : values.includes(facts[name])
    }
    const items = [...this.#items]
      .filter(item => item.kind === kind && indexes(form, '(.*)\\.Name').every(filter => matches(item, filter)))
      .map(elementOf)
    if (kind !== 'instance') return page(kind === 'volume' ? 'volumeSet' : 'securityGroupInfo', items)
    return page(
      'reservationSet',
      items.map(instance => ({ instancesSet: [instance] })),
    )
  }

  #change(action: string, form: Form): object | string {
    if (action === 'RunInstances') return this.#run(form)
    if (action === 'CreateSecurityGroup') {
      if (this.#live().some(({ facts }) => facts['group-name'] === form.GroupName && facts['vpc-id'] === form.VpcId))
        return 'InvalidGroup.Duplicate'
      const facts = { 'group-name': form.GroupName, 'vpc-id': form.VpcId, ...tagsOf(form, 'security-group') }
      return { groupId: this.#add('group', facts).id }
    }
    const item = this.#byId(form.GroupId ?? form['InstanceId.1'])
    if (item === undefined) return form.GroupId === undefined ? 'InvalidInstanceID.NotFound' : 'InvalidGroup.NotFound'
    if (action === 'AuthorizeSecurityGroupIngress') {
      if (item.form !== undefined) return 'InvalidPermission.Duplicate'
      item.form = form
    } else if (action === 'DeleteSecurityGroup') {
      if (this.#live().some(({ facts }) => facts.group === item.id)) return 'DependencyViolation'
      this.#items.delete(item)
    } else if (action === 'TerminateInstances') {
      this.#move(item, 'shutting-down', 'terminated')
      this.later(() => this.#items.delete(this.#byId(item.facts.volume) ?? item))
    } else if (action === 'StartInstances') this.#move(item, 'pending', 'running')
    else this.#move(item, 'stopping', 'stopped')
    return { return: true }
  }

  #run(form: Form): object | string {
    if (!this.mayRunInstances) return 'UnauthorizedOperation'
    if (form.DryRun === 'true') return 'DryRunOperation'
    assert.ok(form.ClientToken)
    const earlier = [...this.#items].find(item => item.form?.ClientToken === form.ClientToken)
    if (earlier !== undefined) return { instancesSet: [elementOf(earlier)] }
    if (this.#live().filter(({ kind }) => kind === 'instance').length >= this.quota) return 'VcpuLimitExceeded'
    if (this.capacity-- <= 0) return 'InsufficientInstanceCapacity'
    const vpc = form['NetworkInterface.1.SubnetId'] === undefined ? 'vpc-default' : 'vpc-own'
    const group = form['SecurityGroupId.1'] ?? form['NetworkInterface.1.SecurityGroupId.1']
    assert.equal(this.#byId(group)?.facts['vpc-id'], vpc)
    assert.equal(form['BlockDeviceMapping.1.Ebs.DeleteOnTermination'], 'true')
    const instance = this.#add('instance', { ...tagsOf(form, 'instance'), 'vpc-id': vpc, group })
    instance.facts.volume = this.#add('volume', { ...tagsOf(form, 'volume'), status: 'in-use' }).id
    instance.form = form
    this.#move(instance, 'pending', 'running')
    return { instancesSet: [elementOf(instance)] }
  }

  #move({ facts }: Item, through: string, to: string): void {
    if (facts['instance-state-name'] === through) return
    facts['instance-state-name'] = through
    this.later(() => (facts['instance-state-name'] = to))
  }

  #add(kind: Item['kind'], facts: Form): Item {
    const item = { kind, facts, id: `${{ instance: 'i', volume: 'vol', group: 'sg' }[kind]}-${this.nextId()}` }
    this.#items.add(item)
    return item
  }

  #live(): Item[] {
    return [...this.#items].filter(({ facts }) => facts['instance-state-name'] !== 'terminated')
  }

  #byId(id: string | undefined): Item | undefined {
    return [...this.#items].find(item => item.id === id)
  }
}

function elementOf({ kind, id, facts, form }: Item): object {
  const tagSet = indexes(facts, 'tag:(.*)').map(key => ({ key, value: facts[`tag:${key}`] }))
  const common = { [`${kind}Id`]: id, vpcId: facts['vpc-id'], tagSet }
  if (kind !== 'instance') return { ...common, ipPermissions: form === undefined ? [] : [{ ipProtocol: 'tcp' }] }
  const name = facts['instance-state-name']
  const ipAddress = name === 'running' ? `192.0.2.${id.slice(2)}` : undefined
  const size = { instanceType: form?.InstanceType, cpuOptions: { coreCount: 1, threadsPerCore: 2 } }
  return { ...common, ...size, instanceState: { name }, ipAddress, privateIpAddress: `172.31.0.${id.slice(2)}` }
}
