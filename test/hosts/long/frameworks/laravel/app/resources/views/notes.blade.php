<!doctype html>
@vite('resources/js/notes.js')
<p>Hello, {{ auth()->user()->name }}</p>
<button id="show" disabled>Show</button>
<form>@csrf <input name="text"><input name="file" type="file"><button id="save">Save</button></form>
<p id="saved"></p>
