<?php
use App\Models\Note;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\{Auth, Route, Storage};

Route::view('/login', 'login')->name('login');
Route::post('/login', function (Request $request) {
    Auth::attempt(['name' => $request->username, 'password' => $request->password]);
    return redirect('/notes');
});
Route::middleware('auth')->group(function () {
    Route::view('/notes', 'notes');
    Route::post('/notes', function (Request $request) {
        $note = Note::forceCreate(['text' => $request->text, 'file' => $request->file('file')->store()]);
        return url("/files/$note->id");
    });
    Route::get('/files/{note}', fn (Note $note) => Storage::response($note->file));
});
