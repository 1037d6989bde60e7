<?php
use Illuminate\Support\Facades\Schema;

return new class extends Illuminate\Database\Migrations\Migration {
    public function up(): void
    {
        Schema::table('notes', fn ($table) => $table->text('color')->nullable());
    }
};
