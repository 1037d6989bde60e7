import { PRIVATE_SUBNET, PUBLIC_PORTS } from '../cloud/provider.ts'

export const USER = 'shoal'
export const SUBNET = 'machines'

/**
 * A security group that opens the public ports. The cluster's ports need no rule: Azure's default rules allow all
 * traffic inside the virtual network.
 */
export function securityGroup(): object {
  const securityRules = ['Tcp', 'Udp'].map((protocol, at) => ({
    name: `public-${protocol.toLowerCase()}`,
    properties: {
      priority: 1000 + at,
      direction: 'Inbound',
      access: 'Allow',
      protocol,
      sourceAddressPrefix: '*',
      sourcePortRange: '*',
      destinationAddressPrefix: '*',
      destinationPortRanges: PUBLIC_PORTS.flatMap(rule => (rule.protocol === protocol.toLowerCase() ? rule.ports : [])),
    },
  }))
  return { properties: { securityRules } }
}

export function virtualNetwork(securityGroupId: string): object {
  const properties = { addressPrefix: PRIVATE_SUBNET, networkSecurityGroup: { id: securityGroupId } }
  return {
    properties: { addressSpace: { addressPrefixes: [PRIVATE_SUBNET] }, subnets: [{ name: SUBNET, properties }] },
  }
}

export function publicAddress(): object {
  return { sku: { name: 'Standard' }, properties: { publicIPAllocationMethod: 'Static' } }
}

export function networkInterface(networkId: string, addressId: string): object {
  const properties = { subnet: { id: `${networkId}/subnets/${SUBNET}` }, publicIPAddress: { id: addressId } }
  return { properties: { ipConfigurations: [{ name: 'primary', properties }] } }
}

export interface MachineSpec {
  readonly name: string
  readonly publicKey: string
  readonly size: string
  readonly diskSizeGB: number
  readonly imageReference: object
  readonly interfaceId: string
}

export function virtualMachine(spec: MachineSpec): object {
  const { name, diskSizeGB, imageReference } = spec
  const managedDisk = { storageAccountType: 'StandardSSD_LRS' }
  const publicKeys = [{ path: `/home/${USER}/.ssh/authorized_keys`, keyData: spec.publicKey }]
  return {
    properties: {
      hardwareProfile: { vmSize: spec.size },
      storageProfile: {
        imageReference,
        osDisk: { name, createOption: 'FromImage', deleteOption: 'Delete', diskSizeGB, managedDisk },
      },
      osProfile: {
        computerName: name,
        adminUsername: USER,
        linuxConfiguration: { disablePasswordAuthentication: true, ssh: { publicKeys } },
      },
      networkProfile: { networkInterfaces: [{ id: spec.interfaceId }] },
    },
  }
}
