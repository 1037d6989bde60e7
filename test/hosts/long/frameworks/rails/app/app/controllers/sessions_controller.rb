class SessionsController < ApplicationController
  def create
    session[:user_id] = User.authenticate_by(name: params[:username], password: params[:password])&.id
    redirect_to notes_path
  end
end
