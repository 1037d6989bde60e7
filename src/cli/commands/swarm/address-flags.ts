import { text } from '../../command/flag.ts'

export const ADDRESS_FLAGS = {
  'advertise-addr': text('Address to advertise to other nodes: IP|INTERFACE[:PORT]'),
  'data-path-addr': text('Address or interface for overlay network traffic'),
  'listen-addr': text('Listen address of the manager: IP|INTERFACE[:PORT] (default 0.0.0.0:2377)', {
    value: 'node-addr',
  }),
}

/** Flags of commands that make this host a node: `init` and `join`. */
export const MEMBER_FLAGS = {
  ...ADDRESS_FLAGS,
  availability: text('Availability of this node: active, pause or drain (default active)'),
}

export const DEFAULT_LISTEN_ADDRESS = '0.0.0.0:2377'
