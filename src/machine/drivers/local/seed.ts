import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { macOf, UPLINK } from './network.ts'

/** Writes cloud-init's NoCloud files, as JSON, which is YAML too. qemu presents the folder as a FAT volume. */
export async function writeSeed(folder: string, name: string, address: string, publicKey: string): Promise<void> {
  const nic = (name: string, mac_address: string, subnet: object) => ({
    type: 'physical',
    name,
    mac_address,
    subnets: [{ type: 'static', ...subnet }],
  })
  const uplink = { address: UPLINK.address, gateway: UPLINK.gateway, dns_nameservers: [UPLINK.nameServer] }
  const config = [nic('eth0', macOf(address), { address: `${address}/24` }), nic('eth1', UPLINK.mac, uplink)]
  const user = {
    disable_root: false,
    ssh_authorized_keys: [publicKey],
    // Generate only an Ed25519 host key: under emulation, an RSA key takes a minute.
    ssh_genkeytypes: ['ed25519'],
    manage_etc_hosts: true,
    apt: { preserve_sources_list: true },
  }
  await mkdir(folder, { recursive: true })
  await writeFile(join(folder, 'meta-data'), JSON.stringify({ 'instance-id': name, 'local-hostname': name }))
  await writeFile(join(folder, 'network-config'), JSON.stringify({ version: 1, config }))
  await writeFile(join(folder, 'user-data'), `#cloud-config\n${JSON.stringify(user)}\n`)
}
