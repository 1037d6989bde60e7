import { unlessForbidden } from '../cloud/provider-errors.ts'
import { badOption } from '../driver-options.ts'
import { filters, type Ec2Api } from './ec2-api.ts'
import { select, textAt, type XmlElement } from './xml.ts'

export interface Network {
  readonly vpcId: string
  /**
   * The subnet's availability zone. Absent for the default VPC, where AWS chooses a zone that offers the instance type.
   */
  readonly zone?: string | undefined
}

/** The subnet, or without one the default VPC. Refuses a subnet that SSH would not reach. */
export async function findNetwork(ec2: Ec2Api, region: string, subnet: string): Promise<Network> {
  if (subnet === '') {
    const vpcId = textAt((await ec2.list('DescribeVpcs', 'vpcSet/item', filters({ 'is-default': 'true' })))[0], 'vpcId')
    if (vpcId !== undefined) return { vpcId }
  }
  const tables = await unlessForbidden(ec2.list('DescribeRouteTables', 'routeTableSet/item', {}))
  const all = await ec2.list('DescribeSubnets', 'subnetSet/item', {})
  const usable = all.filter(each => tables === undefined || isPublic(each, tables))
  const found = usable.find(each => textAt(each, 'subnetId') === subnet)
  if (found !== undefined) return { vpcId: textAt(found, 'vpcId') ?? '', zone: textAt(found, 'availabilityZone') }
  const missing = subnet === '' ? 'default VPC' : `subnet "${subnet}" with a route to an internet gateway`
  const ids = usable.slice(0, 3).map(each => textAt(each, 'subnetId'))
  const remedy =
    ids.length === 0
      ? 'run "aws ec2 create-default-vpc", and name no subnet'
      : `add --driver-opt subnet=${ids.join(' or ')}`
  throw badOption(`${region} has no ${missing}: ${remedy}`)
}

/**
 * Whether the subnet has a route to the internet, in its own route table or else in its VPC's main one. Assumed true if
 * neither is visible, since another account's tables may be hidden.
 */
function isPublic(subnet: XmlElement, tables: readonly XmlElement[]): boolean {
  const ofVpc = tables.filter(table => textAt(table, 'vpcId') === textAt(subnet, 'vpcId'))
  const associated = (field: string, value: string | undefined) =>
    ofVpc.find(table => select(table, `associationSet/item/${field}`).some(({ text }) => text === value))
  const table = associated('subnetId', textAt(subnet, 'subnetId')) ?? associated('main', 'true')
  // Accept a VPC endpoint too: traffic may pass through a firewall on its way to the internet gateway.
  return table === undefined || select(table, 'routeSet/item/gatewayId').some(({ text }) => /^(igw|vpce)-/.test(text))
}
