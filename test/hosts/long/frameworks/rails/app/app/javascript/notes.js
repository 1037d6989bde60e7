const [show, form, saved] = ['#show', 'form', '#saved'].map(selector => document.querySelector(selector))

show.onclick = async () => show.after((await import('chart')).chart)
form.onsubmit = async event => {
  event.preventDefault()
  const body = new FormData(form)
  const href = await (await fetch('/notes', { method: 'POST', body })).text()
  saved.replaceChildren(Object.assign(document.createElement('a'), { href, text: body.get('text') }))
}
show.disabled = false
