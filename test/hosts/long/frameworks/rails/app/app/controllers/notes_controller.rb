class NotesController < ApplicationController
  before_action { redirect_to login_path unless (@user = User.find_by(id: session[:user_id])) }

  def create
    render plain: url_for(Note.create!(params.permit(:text, :file)).file)
  end
end
