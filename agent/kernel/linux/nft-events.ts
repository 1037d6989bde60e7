import koffi from 'koffi'
import { closeSync, existsSync } from 'node:fs'
import { ShoalError } from '../../../src/base/errors.ts'
import { parseAttributes, parseMessages, u16, u32 } from './netlink-message.ts'
import { errnoName, type NetworkLibc } from './network-libc.ts'

const AF_NETLINK = 16
const SOCK_RAW = 3
const NETLINK_NETFILTER = 12
const MSG_DONTWAIT = 0x40
/** linux/netfilter/nfnetlink.h, nf_tables.h. The last message of each transaction names the process that made it. */
const NFNLGRP_NFTABLES = 7
const NEW_GENERATION = (10 << 8) | 15
const NFTA_GEN_PROC_PID = 2
const NFGENMSG_BYTES = 4

/** Calls back when another process changes rules in the calling thread's namespace. */
export function watchRules(libc: NetworkLibc, onChange: () => void): Disposable {
  const fd = libc.openSocket(AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER)
  // struct sockaddr_nl
  const address = Buffer.concat([u16(AF_NETLINK), u16(0), u32(0), u32(1 << (NFNLGRP_NFTABLES - 1))])
  if (libc.bind(fd, address, address.length) !== 0) {
    const reason = errnoName(koffi.errno())
    closeSync(fd)
    throw new ShoalError('internal', 'socket-failed', `the kernel does not report changes of nftables rules: ${reason}`)
  }
  const handle = koffi.node.poll(fd, () => {
    if (isChangedByOthers(libc, fd)) onChange()
  })
  handle.unref()
  return {
    [Symbol.dispose]: () => {
      handle.close()
      closeSync(fd)
    },
  }
}

/** Reads all pending events. After a buffer overflow (ENOBUFS) changes by other processes are assumed. */
function isChangedByOthers(libc: NetworkLibc, fd: number): boolean {
  let isChanged = false
  for (;;) {
    const buffer = libc.receiveBuffer
    const length = Number(libc.recv(fd, buffer, buffer.length, MSG_DONTWAIT))
    if (length < 0 && errnoName(koffi.errno()) === 'ENOBUFS') isChanged = true
    else if (length <= 0) return isChanged
    else
      isChanged ||= parseMessages(buffer.subarray(0, length)).some(({ type, body }) => isForeignTransaction(type, body))
  }
}

function isForeignTransaction(type: number, body: Buffer): boolean {
  if (type !== NEW_GENERATION) return false
  const thread = parseAttributes(body.subarray(NFGENMSG_BYTES)).get(NFTA_GEN_PROC_PID)?.readUInt32BE(0)
  return thread === undefined || !existsSync(`/proc/self/task/${thread}`)
}
