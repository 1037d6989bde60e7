import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { Button } from './components.tsx'

/**
 * Splits a list into pages. Only the first page follows new rows, so that the others hold still while they are read.
 * @param all newest first
 * @param filter the list returns to its first page when this changes
 */
export function usePages<T>(
  all: readonly T[],
  pageRows: number,
  filter = '',
): { readonly rows: readonly T[]; readonly pager: VNode | null } {
  const [chosen, choose] = useState({ filter, from: 0, held: all })
  const from = chosen.filter === filter ? chosen.from : 0
  const held = from === 0 ? all : chosen.held
  const rows = held.slice(from, from + pageRows)
  const turnTo = (start: number) => (): void => {
    if (start >= 0 && start < held.length) choose({ filter, from: start, held })
  }
  const pager = (
    <div class="pager">
      <small>
        {from + 1} to {from + rows.length} of {held.length}
      </small>
      <Button isDisabled={from === 0} onClick={turnTo(from - pageRows)}>
        Newer
      </Button>
      <Button isDisabled={from + pageRows >= held.length} onClick={turnTo(from + pageRows)}>
        Older
      </Button>
    </div>
  )
  return { rows, pager: held.length > pageRows ? pager : null }
}
