/** Prefix of an HTTP ingress fault. Nodes report faults as text, so they are recognised by prefix. */

export const UPDATE_FAULT = 'HAProxy was updated, but the earlier one serves on'

export function faultRemedy(fault: string): string {
  if (fault.startsWith('cannot answer DNS-01 challenges'))
    return 'stop the name server on that address, point the NS record at other nodes, or use a DNS provider'
  if (fault.startsWith(UPDATE_FAULT)) return 'install a working HAProxy before that node reboots'
  return 'correct the label or the secret that it names'
}
