<script>
  import { enhance } from '$app/forms'
  import { onMount } from 'svelte'

  let { data } = $props()
  let isReady = $state(false)
  let Chart = $state()
  onMount(() => (isReady = true))
</script>

<p>Hello, {data.user}</p>
<button id="show" disabled={!isReady} onclick={async () => (Chart = (await import('./Chart.svelte')).default)}>Show</button>
<Chart />
<form method="POST" enctype="multipart/form-data" use:enhance>
  <input name="text" />
  <input name="file" type="file" />
  <button id="save">Save</button>
</form>
{#each data.notes as { id, text } (id)}<a href="/files/{id}" rel="external">{text}</a>{/each}
